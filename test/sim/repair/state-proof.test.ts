/** No two members serve different data after restores from different snapshots, or a database put in place by hand. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AlarmAction,
  AlarmRequest,
  AlarmType,
  KVService,
  MaintenanceService,
} from "../../../src/base/proto/generated/rpc.ts";
import { healthSource } from "../../../src/etcd/api/services/health-source.ts";
import { openDatabaseCopy } from "../../../src/etcd/member/snapshot/database-copy.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { StateProof } from "../../../src/features/integrity/state-proof.ts";
import { removeMarker } from "../../../src/recovery/markers/marker-file.ts";
import type { SimulatedNode } from "../node.ts";
import { unaryCall } from "../served-calls.ts";
import { DIRS, overwrite } from "./healing-cluster.ts";
import { CHANGES, ProvingCluster, proving, type Source, twoSources } from "./proving-cluster.ts";

const FIRST = Number(process.env.SIM_SEED ?? 1);
const SEEDS = Number(process.env.SIM_SEEDS ?? 4);
const NO_BYTES = new Uint8Array(0);

type Three = [SimulatedNode, SimulatedNode, SimulatedNode];

async function restoreAndStart(cluster: ProvingCluster, sources: readonly Source[], started = cluster.nodes) {
  await cluster.restoreAll(sources);
  cluster.watchServedData();
  for (const node of started) cluster.start(node);
}

async function databaseOf({ disk }: SimulatedNode): Promise<Uint8Array> {
  const bytes = new Uint8Array((await disk.stat(DIRS.db))!.size);
  const file = await disk.open(DIRS.db, "read");
  await file.read(bytes, 0);
  await file.close();
  return bytes;
}

function corruptIds({ running }: SimulatedNode): bigint[] {
  return running!.member.state.alarms.get(AlarmType.CORRUPT).map(({ memberID }) => memberID);
}

async function randomRestores(cluster: ProvingCluster): Promise<void> {
  const { nodes, random } = cluster;
  const sources = [await cluster.snapshotAfter("key")];
  for (let i = 0; i < 2; i++) sources.push(await cluster.snapshotAfter(CHANGES[random.integer(CHANGES.length)]!));
  sources.push({ ...sources[0]!, revisionBump: 1000 });
  const usual = sources[random.integer(sources.length)]!;
  const chosen = nodes.map(() => (random.chance(0.4) ? usual : sources[random.integer(sources.length)]!));
  await restoreAndStart(cluster, chosen, []);
  const busy = cluster.keepBusy();
  for (const { node } of nodes.map((node) => ({ node, at: random.integer(1000) })).sort((a, b) => a.at - b.at)) {
    cluster.start(node);
    if (random.chance(0.3)) {
      await cluster.crashSoon(node);
      cluster.start(node);
    }
    await cluster.run(random.integer(random.chance(0.5) ? 500 : 12_000));
  }
  await cluster.harm(8000);
  await cluster.run(8000);
  busy.cancel();
  if (chosen.some((source) => 2 * chosen.filter((each) => each === source).length > nodes.length))
    await cluster.requireAllServe();
}

test("members that are restored from random snapshots, and start at any time, never serve different data", async () => {
  for (let seed = FIRST; seed < FIRST + SEEDS; seed++)
    await proving(new ProvingCluster(seed, [3, 5, 3, 2][seed % 4]!), randomRestores);
});

test("without the proof, such members do serve different data", async (t) => {
  t.mock.method(StateProof.prototype, "prove", async () => true);
  t.mock.method(StateProof.prototype, "untilCompared", async () => undefined);
  t.mock.getter(StateProof.prototype, "isUnproven", () => false);
  const story = async (cluster: ProvingCluster): Promise<void> => {
    const [older, newer] = await twoSources(cluster, "lease");
    await restoreAndStart(cluster, [older, newer, newer]);
    await cluster.requireAllServe();
  };
  await assert.rejects(proving(new ProvingCluster(1, 3), story), /serves leases/);
});

for (const change of [...CHANGES, "bump"] as const)
  test(`a member that differs from the other two in one respect (${change}) takes their data`, () =>
    proving(new ProvingCluster(2, 3), async (cluster) => {
      const [older, newer] = await twoSources(cluster, change);
      await restoreAndStart(cluster, [older, newer, older]);
      await cluster.requireAllServe();
      assert.deepEqual(cluster.repairs, ["n2 peer"]);
    }));

test("two members that differ serve nothing and say why, until the third decides", () =>
  proving(new ProvingCluster(3, 3), async (cluster) => {
    const [a, b, c] = cluster.nodes as Three;
    const [older, newer] = await twoSources(cluster, "key");
    await restoreAndStart(cluster, [older, newer, newer], [a, b]);
    await cluster.run(30_000);
    assert.deepEqual([cluster.serving, cluster.repairs], [[], []]);
    const { member, maintenance } = a.running!;
    const reason = /its data differs from that of n2 \(keys\), and no majority agrees/;
    assert.match(maintenance.status().errors.join(), reason);
    assert.match(healthSource(member).damage!()!.message, reason);
    for (const { path } of [KVService.range, MaintenanceService.snapshot])
      assert.match((await unaryCall(cluster, a, path, NO_BYTES)).error!.message, reason);
    assert.match(cluster.log.text(200), /start n3, which may give a majority.*etcdutl recover \S+data --member=n1/);
    const { appliedIndex } = member;
    await cluster.run(30_000);
    assert.equal(member.appliedIndex, appliedIndex, "the wait writes no entries");
    // The member's state remains unproven after a restart.
    cluster.crash(a, true);
    cluster.start(a);
    await cluster.run(10_000);
    assert.deepEqual(cluster.serving, []);
    cluster.start(c);
    await cluster.requireAllServe();
    assert.deepEqual(cluster.repairs, ["n1 peer"]);
  }));

test("a disputed leader sends a lagging member its log and not its database, and is outvoted", () =>
  proving(new ProvingCluster(4, 3), async (cluster) => {
    const [a, b, c] = cluster.nodes as Three;
    const [older, newer] = await twoSources(cluster, "key");
    await restoreAndStart(cluster, [older, newer, newer], [a, b]);
    await cluster.run(10_000);
    if (cluster.leader !== a) cluster.leader!.running!.member.transferLeader(a.running!.member.memberId);
    for (let i = 0; i < 200; i++)
      await cluster.await(
        a.running!.maintenance.alarm({ action: 0, memberID: 0n, alarm: 0 }, undefined),
        5000,
        "an entry",
      );
    await cluster.run(5000);
    assert.equal(cluster.leader, a);
    cluster.start(c);
    await cluster.requireAllServe();
    assert.deepEqual(cluster.repairs, ["n1 peer"]);
  }));

test("a member that has forgotten its dispute in a restart does not overwrite a lagging member that has served", () =>
  proving(new ProvingCluster(9, 3, { autoMaintenance: false }), async (cluster) => {
    const [a, b, c] = cluster.nodes as Three;
    const [older, newer] = await twoSources(cluster, "key");
    await restoreAndStart(cluster, [older, newer, newer]);
    await cluster.require("two serve", () => cluster.serving.length === 2 && a.running!.member.damage.isOutvoted);
    await cluster.run(3000);
    cluster.crash(b, false);
    const writer = cluster.world.setRepeating(20, () => cluster.write());
    await cluster.run(8000);
    writer.cancel();
    for (const node of [a, c]) cluster.crash(node, false);
    for (const node of [a, b]) cluster.start(node);
    await cluster.run(20_000);
    assert.equal(cluster.serving.length, 0);
    assert.match(cluster.log.text(200), /n2 error this member serves no data.*start n3/);
    cluster.start(c);
    await cluster.require("the two that agree serve", () => cluster.serves(b) && cluster.serves(c));
    assert.ok(!cluster.serves(a));
  }));

/**
 * Stops all members, such that the first has the longest log and the second needs a snapshot. If `isWrong`, the first
 * has lost a lease, of which its files show no sign.
 */
async function stopWithLaggard(cluster: ProvingCluster, isWrong: boolean): Promise<Three> {
  // The restore turns off the checkers that would report the lost lease.
  const source = await cluster.snapshotAfter("key");
  await cluster.restoreAll([source, source, source]);
  for (const node of cluster.nodes) cluster.start(node);
  await cluster.requireAllServe();
  return await leaveSecondBehind(cluster, isWrong);
}

async function leaveSecondBehind(cluster: ProvingCluster, isWrong: boolean): Promise<Three> {
  const [a, b, c] = cluster.nodes as Three;
  await cluster.run(3000);
  cluster.crash(b, false);
  await cluster.require("one leads", () => cluster.leader !== undefined && cluster.leader !== b);
  if (cluster.leader !== a) cluster.leader!.running!.member.transferLeader(a.running!.member.memberId);
  await cluster.require("the first leads", () => cluster.leader === a);
  const writer = cluster.world.setRepeating(20, () => cluster.write());
  await cluster.run(8000);
  writer.cancel();
  if (isWrong) a.running!.member.state.lessor.revoke(1n);
  cluster.write();
  await cluster.run(1000);
  cluster.crash(c, false);
  cluster.write();
  await cluster.run(200);
  cluster.crash(a, false);
  return [a, b, c];
}

test("a leader whose files show no sign of its wrong data sends them to nobody while a voter can be compared", () =>
  proving(new ProvingCluster(11, 3, { autoMaintenance: false }), async (cluster) => {
    const [a, b] = await stopWithLaggard(cluster, true);
    for (const node of cluster.nodes) cluster.start(node);
    await cluster.require("the wrong one leads", () => cluster.leader === a);
    const { member } = a.running!;
    const copy = openDatabaseCopy(member).then(() => "sent", String);
    assert.match(await cluster.await(copy, 20_000, "a database for a repair"), /its data differs/);
    await cluster.run(20_000);
    assert.ok(b.running!.member.state.lessor.has(1n));
    assert.ok(!cluster.serves(a));
  }));

for (const wrong of ["leader", "receiver"])
  test(`a snapshot that the quorum needs waits for the third voter if the ${wrong} has other keys`, () =>
    proving(new ProvingCluster(11, 3, { autoMaintenance: false }), async (cluster) => {
      const [older, newer] = await twoSources(cluster, "value");
      await cluster.restoreAll(wrong === "leader" ? [older, newer, newer] : [newer, older, newer]);
      // The members have run as etcd so far, so their files show no sign of the difference.
      for (const node of cluster.nodes) {
        cluster.stock.add(node);
        cluster.start(node);
      }
      await cluster.require("all serve", () => cluster.serving.length === 3);
      const [a, b, c] = await leaveSecondBehind(cluster, false);
      cluster.stock.clear();
      for (const node of cluster.nodes)
        await cluster.await(removeMarker({ fileSystem: node.disk, dirs: DIRS }, "unproven"), 1000, "a write");
      for (const node of [a, b]) cluster.start(node);
      await cluster.run(20_000);
      assert.deepEqual([cluster.leader?.name, cluster.serving.length], [a.name, 0]);
      assert.match(cluster.log.text(100), /whose keys contradict its own.*start the other voters/);
      if (wrong === "leader") return;
      cluster.watchServedData();
      cluster.start(c);
      await cluster.requireAllServe();
    }));

for (const third of ["is down", "runs"])
  test(`after a start of all, a member that needs a snapshot gets it soon if the third ${third}`, () =>
    proving(new ProvingCluster(11, 3, { autoMaintenance: false }), async (cluster) => {
      const started = (await stopWithLaggard(cluster, false)).slice(0, third === "runs" ? 3 : 2);
      for (const node of started) cluster.start(node);
      await cluster.require("one leads", () => cluster.leader !== undefined);
      await cluster.require("all serve", () => cluster.serving.length === started.length, 8000);
      assert.match(cluster.log.text(200), /sending merged snapshot/);
    }));

test("a majority that agrees serves without the others, and a later restart reads no keys", () =>
  proving(new ProvingCluster(5, 3), async (cluster) => {
    const [a, b] = cluster.nodes as Three;
    const source = await cluster.snapshotAfter("key");
    await restoreAndStart(cluster, [source, source, source], [a, b]);
    await cluster.require("two serve", () => cluster.serving.length === 2, 10_000);
    await cluster.requireWritable();
    const { store } = b.running!.member.state;
    store.startHash = () => assert.fail("a peer hashes its keys");
    cluster.crash(a, true);
    cluster.start(a);
    await cluster.require("two serve again", () => cluster.serving.length === 2, 8000);
    assert.doesNotMatch(cluster.log.text(100), /failed to compare/);
    assert.equal(b.running!.member.state.samples.newest!.keyHash, undefined);
  }));

test("a database file that is exchanged by hand is never served, even if only a value differs", () =>
  proving(new ProvingCluster(10, 3), async (cluster) => {
    const [victim] = cluster.nodes as Three;
    const [older, newer] = await twoSources(cluster, "value");
    await cluster.restoreAll([older, older, older]);
    const foreign = await cluster.await(databaseOf(victim), 1000, "a read");
    await restoreAndStart(cluster, [newer, newer, newer]);
    await cluster.requireAllServe();
    cluster.crash(victim, false);
    const exchange = async (): Promise<void> => {
      await (await victim.disk.open("foreign.db", "create")).close();
      await overwrite(victim.disk, "foreign.db", 0, foreign);
      await victim.disk.rename("foreign.db", DIRS.db);
    };
    await cluster.await(exchange(), 1000, "an exchange");
    cluster.start(victim);
    await cluster.requireAllServe();
    assert.deepEqual(cluster.repairs, ["n1 peer"]);
  }));

test("a database that is overwritten by hand is never served (seeded)", async () => {
  for (let seed = FIRST; seed < FIRST + SEEDS / 2; seed++)
    await proving(new ProvingCluster(seed, 3), async (cluster) => {
      const { nodes, random } = cluster;
      const victim = nodes[random.integer(3)]!;
      const changes = CHANGES.filter((change) => change !== "value" && change !== "compaction");
      const [older, newer] = await twoSources(cluster, changes[random.integer(changes.length)]!);
      await cluster.restoreAll([older, older, older]);
      const foreign = await cluster.await(databaseOf(victim), 1000, "a read");
      await restoreAndStart(cluster, [newer, newer, newer]);
      await cluster.requireAllServe();
      const busy = cluster.keepBusy();
      await cluster.run(random.integer(3000));
      cluster.crash(victim, true);
      await cluster.await(overwrite(victim.disk, DIRS.db, 0, "cut"), 1000, "a write");
      await cluster.await(overwrite(victim.disk, DIRS.db, 0, foreign), 1000, "a write");
      cluster.start(victim);
      await cluster.run(15_000);
      busy.cancel();
      await cluster.requireAllServe();
    });
});

for (const isBusy of [false, true])
  for (const change of ["key", "value", "compaction", "bump"] as const) {
    const situation = `(${change}, ${isBusy ? "under writes" : "without writes"})`;
    const story = (order: (sources: [Source, Source]) => Source[], check: (cluster: ProvingCluster) => Promise<void>) =>
      proving(
        new ProvingCluster(6, 3, { snapshotCount: 100_000, snapshotCatchupEntries: 100_000 }),
        async (cluster) => {
          for (const node of cluster.nodes.slice(1)) cluster.stock.add(node);
          await restoreAndStart(cluster, order(await twoSources(cluster, change)));
          const writer = isBusy ? cluster.world.setRepeating(30, () => cluster.write()) : undefined;
          await cluster.run(12_000);
          writer?.cancel();
          await check(cluster);
        },
      );

    test(`a member that differs from two etcd members ${situation} takes their data`, () =>
      story(
        ([older, newer]) => [older, newer, newer],
        async (cluster) => {
          await cluster.requireAllServe();
          assert.deepEqual([cluster.repairs, corruptIds(cluster.nodes[0]!)], [["n1 peer"], []]);
        },
      ));

    test(`the CORRUPT alarm names an etcd member that differs ${situation}`, () =>
      story(
        ([older, newer]) => [newer, newer, older],
        async ({ nodes, repairs }) =>
          assert.deepEqual([repairs, corruptIds(nodes[0]!)], [[], [nodes[2]!.running!.member.memberId]]),
      ));
  }

test("an etcd member that starts late is still compared, and raises no alarm if it is the same", async () => {
  for (const differs of [false, true])
    await proving(
      new ProvingCluster(7, 3, { snapshotCount: 100_000, snapshotCatchupEntries: 100_000 }),
      async (cluster) => {
        const [a, b, c] = cluster.nodes as Three;
        cluster.stock.add(c);
        const [older, newer] = await twoSources(cluster, "key");
        await restoreAndStart(cluster, [older, older, differs ? newer : older], [a, b]);
        cluster.keepBusy();
        await cluster.run(10_000);
        cluster.start(c);
        await cluster.run(15_000);
        assert.deepEqual(corruptIds(a), differs ? [c.running!.member.memberId] : []);
      },
    );
});

test("if two etcd members differ from each other and from this one, the alarm names the whole cluster", () =>
  proving(new ProvingCluster(8, 3), async (cluster) => {
    for (const node of cluster.nodes.slice(1)) cluster.stock.add(node);
    await restoreAndStart(cluster, [...(await twoSources(cluster, "key")), await cluster.snapshotAfter("key")]);
    await cluster.run(12_000);
    assert.deepEqual([cluster.serves(cluster.nodes[0]!), corruptIds(cluster.nodes[0]!)], [false, [0n]]);
  }));

test("a restarted member that differs opens its port during a CORRUPT alarm, serves no data, and is repaired after it", () =>
  proving(new ProvingCluster(11, 3), async (cluster) => {
    const [a] = await stopWithLaggard(cluster, true);
    for (const node of cluster.nodes.slice(1)) cluster.start(node);
    await cluster.require("two serve", () => cluster.serving.length === 2);
    const alarm = (action: AlarmAction) =>
      cluster.propose(RequestField.Alarm, AlarmRequest.encode({ action, memberID: 1n, alarm: AlarmType.CORRUPT }));
    await alarm(AlarmAction.ACTIVATE);
    cluster.start(a);
    await cluster.require("it is ready", () => a.running?.member.isPublished === true, 20_000);
    assert.ok(a.running!.member.damage.isOutvoted && !cluster.serves(a));
    await alarm(AlarmAction.DEACTIVATE);
    await cluster.requireAllServe();
    assert.ok(a.running!.member.state.lessor.has(1n));
  }));
