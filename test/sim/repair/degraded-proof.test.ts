/** With one member lost for good, no guard of the proof waits for something that only its own end can bring about. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DamageError } from "../../../src/base/errors/damage-error.ts";
import { CompactionRequest } from "../../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { removeMarker, writeMarker } from "../../../src/recovery/markers/marker-file.ts";
import type { SimulatedDisk } from "../disk.ts";
import type { SimulatedNode } from "../node.ts";
import { DIRS, segmentsOf } from "./healing-cluster.ts";
import { ProvingCluster, proving, type Source, twoSources } from "./proving-cluster.ts";

type Three = [SimulatedNode, SimulatedNode, SimulatedNode];

const CONFIG = { autoMaintenance: false, maxWals: 5 };
/** What the leader has done since the other member stopped, and so what is left to compare the two by. */
const GAPS = ["writes", "a purge of the WAL", "a purge and a compaction"] as const;
type Gap = (typeof GAPS)[number];

const logged = ({ log }: ProvingCluster, message: RegExp): boolean =>
  log.lines.some((line) => message.test(line.message));

/** Runs the members as etcd, so that nothing notices if their sources differ. */
async function runAsEtcd(cluster: ProvingCluster, sources: readonly Source[]): Promise<Three> {
  await cluster.restoreAll(sources);
  for (const node of cluster.nodes) {
    cluster.stock.add(node);
    cluster.start(node);
  }
  await cluster.require("all serve", () => cluster.serving.length === 3);
  await cluster.requireWritable();
  await cluster.run(3000);
  cluster.stock.clear();
  for (const { disk } of cluster.nodes)
    await cluster.await(removeMarker({ fileSystem: disk, dirs: DIRS }, "unproven"), 1000, "a write");
  return cluster.nodes as Three;
}

/** Stops the second member, lets the others go on, and stops them too. */
async function leaveBehind(cluster: ProvingCluster, gap: Gap): Promise<void> {
  const [a, b, c] = cluster.nodes as Three;
  cluster.crash(b, false);
  await cluster.requireWritable();
  const writer = cluster.world.setRepeating(20, () => cluster.write());
  await cluster.run(1000);
  for (const { running } of [a, c]) running!.member.stored.wal.cutSoon();
  // These writes lead to a snapshot in the new segment.
  await cluster.run(2000);
  writer.cancel();
  if (gap === "a purge and a compaction") {
    const { revision } = a.running!.member.state.store;
    await cluster.propose(RequestField.Compaction, CompactionRequest.encode({ revision, physical: false }));
  }
  await cluster.run(1000);
  for (const node of [a, c]) cluster.crash(node, false);
  for (const { disk } of gap === "writes" ? [] : [a, c]) await cluster.await(purge(disk), 1000, "a purge");
}

async function purge(disk: SimulatedDisk): Promise<void> {
  await disk.remove((await segmentsOf(disk)).sort()[0]!);
}

function markReplaced(cluster: ProvingCluster, { disk }: SimulatedNode): Promise<void> {
  return cluster.await(writeMarker({ fileSystem: disk, dirs: DIRS }, "unproven", "replaced"), 1000, "a write");
}

for (const gap of GAPS) {
  test(`a member whose database was replaced by an equal one serves with a member that has missed ${gap}`, () =>
    proving(new ProvingCluster(1, 3, CONFIG), async (cluster) => {
      const source = await cluster.snapshotAfter("key");
      const [a, b] = await runAsEtcd(cluster, [source, source, source]);
      await leaveBehind(cluster, gap);
      await markReplaced(cluster, a);
      cluster.watchServedData();
      for (const node of [a, b]) cluster.start(node);
      await cluster.require("both serve", () => cluster.serving.length === 2, 20_000);
      await cluster.requireWritable();
      assert.ok(cluster.acknowledged.slice(0, -1).every((key) => b.running!.member.state.store.index.get(key)));
      assert.equal(logged(cluster, /applied snapshot/), gap !== "writes");
    }));

  test(`a database with one wrong value does not spread to a member that has missed ${gap}`, () =>
    proving(new ProvingCluster(1, 3, CONFIG), async (cluster) => {
      const [wrong, right] = await twoSources(cluster, "value");
      const [a, b, c] = await runAsEtcd(cluster, [wrong, right, right]);
      await leaveBehind(cluster, gap);
      await markReplaced(cluster, a);
      for (const node of [a, b]) cluster.start(node);
      await cluster.run(15_000);
      assert.ok(!cluster.serves(a) && !logged(cluster, /sending merged snapshot/));
      assert.ok(logged(cluster, gap === "writes" ? /serves no data until/ : /whose keys contradict its own/));
      // The third member disputes the first. Only the second can decide, although it may still need a snapshot.
      cluster.watchServedData();
      cluster.start(c);
      await cluster.require("the right ones serve", () => cluster.serves(b) && cluster.serves(c), 60_000);
      assert.ok(!cluster.serves(a));
    }));
}

test("a leader with a damaged database brings a lagging member up to date from its WAL", () =>
  proving(new ProvingCluster(1, 3, CONFIG), async (cluster) => {
    const source = await cluster.snapshotAfter("key");
    const [a, b] = await runAsEtcd(cluster, [source, source, source]);
    await leaveBehind(cluster, "writes");
    cluster.start(a);
    await cluster.require("it runs", () => a.running !== undefined);
    damage(a);
    cluster.start(b);
    await cluster.require("the intact one serves", () => cluster.serves(b), 20_000);
    assert.ok(cluster.acknowledged.every((key) => b.running!.member.state.store.index.get(key)));
  }));

test("a damaged member stops for its repair if the only other voter needs its hash to serve", () =>
  proving(new ProvingCluster(1, 3), async (cluster) => {
    const source = await cluster.snapshotAfter("key");
    const [a, b, c] = await runAsEtcd(cluster, [source, source, source]);
    for (const node of [a, c]) cluster.crash(node, false);
    await markReplaced(cluster, a);
    damage(b);
    cluster.start(a);
    await cluster.require("both serve", () => cluster.serving.length === 2, 40_000);
    await cluster.requireWritable();
    assert.deepEqual(cluster.repairs, ["n2 peer"]);
  }));

/** Makes the member know of a damaged page, which no hash and no snapshot gets past. */
function damage({ running }: SimulatedNode): void {
  const { backend } = running!.member.state;
  const error = new DamageError("a damaged page", { part: "database", path: backend.path, offset: 0, reason: "" });
  Object.defineProperty(backend, "damage", { value: error });
  const fail = (): Promise<never> => Promise.reject(error);
  Object.assign(backend, { pin: fail, snapshot: fail });
  running!.member.damage.refresh();
}
