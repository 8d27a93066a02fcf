/** A start holds little of a long WAL, whether its database has applied the entries or not. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { MemberConfig } from "../../../src/etcd/member/config/member-config.ts";
import { MemoryStorage } from "../../../src/etcd/raft/memory-storage.ts";
import { createMember } from "../../../src/etcd/state/membership/member.ts";
import type { SimulatedNode } from "../node.ts";
import { supervise } from "../scenario.ts";
import { compact, grant, put } from "../serving-cluster.ts";
import { RepairCluster } from "./repair-cluster.ts";

const PUTS = 60;
/** Six fill a WAL segment of the simulation. */
const VALUE = "x".repeat(40_000);
const LITTLE_MEMORY = { catchupBytes: 100_000, startReplayBytes: 100_000 };
/** The database is never committed. */
const LAGGING = {
  backendBatchIntervalMs: 3_600_000,
  backendBatchIntervalMaxMs: 3_600_000,
  backendBatchBytes: 1 << 30,
  backendBatchLimit: 10_000,
};

const logged = (cluster: RepairCluster, text: string): number =>
  cluster.log.lines.filter(({ message }) => message.includes(text)).length;

async function stateOf(cluster: RepairCluster, { running }: SimulatedNode): Promise<unknown> {
  const { hash, revision, compactRevision } = await cluster.await(running!.maintenance.hashKv(0), 5000, "a hash");
  const { lessor, cluster: members } = running!.member.state;
  return { hash, revision, compactRevision, members: members.memberIds(), hasLease: lessor.lookup(7n) !== undefined };
}

type Story = (cluster: RepairCluster, node: SimulatedNode) => Promise<void>;

/**
 * Kills a member that has a long WAL and no snapshot. `restart` starts it with little memory, and must lose nothing.
 */
async function simulate(config: Partial<MemberConfig>, restart: Story): Promise<void> {
  const state = await stateAfter(config, async (cluster, node) => {
    cluster.crash(node, false);
    cluster.flags.set(node, LITTLE_MEMORY);
    await restart(cluster, node);
    await cluster.require("it serves", () => node.running?.member.isPublished === true);
  });
  assert.deepEqual(state, await stateAfter({}, async () => undefined));
}

async function stateAfter(config: Partial<MemberConfig>, story: Story): Promise<unknown> {
  let state: unknown;
  const settings = { snapshotCount: 10_000, autoMaintenance: false, strictReconfigCheck: false, ...config };
  const cluster = new RepairCluster({ seed: 1, members: 1, config: settings });
  await supervise(cluster, async () => {
    cluster.startAll();
    await cluster.requireRepaired();
    const node = cluster.leader!;
    await put(cluster, node, "first", "v");
    await compact(cluster, node, 2);
    await cluster.run(1000);
    await grant(cluster, node, 7n, 3600);
    const learner = createMember({ id: 9n, peerURLs: ["http://127.0.0.1:20500"], isLearner: true });
    await cluster.await(node.running!.cluster.addMember(learner), 1000, "the addition");
    for (let i = 0; i < PUTS; i++) await put(cluster, node, `key/${i % 7}`, VALUE + i);
    await story(cluster, node);
    state = await stateOf(cluster, node);
  });
  return state;
}

for (const [name, config, replays] of [
  ["has applied the log", {}, 0],
  ["is far behind the log", LAGGING, 1],
] as const)
  test(`a start whose database ${name} holds only its last entries`, (t) =>
    simulate(config, async (cluster, node) => {
      const append = t.mock.method(MemoryStorage.prototype, "append");
      cluster.start(node);
      await cluster.require("a snapshot passes the others", () => logged(cluster, "saved snapshot to disk") > 0);
      const held = append.mock.calls[0]!.arguments[0];
      assert.ok(held.length > 0 && held.length < PUTS / 4, `it holds ${held.length} entries`);
      assert.equal(logged(cluster, "far behind the WAL"), replays);
    }));

test("power failures during the replay before a start apply no entry twice, and lose none", () =>
  simulate(LAGGING, async (cluster, node) => {
    for (let operations = 1; logged(cluster, "restarting local member") === 0; operations++) {
      let hasDied = false;
      node.disk.dieAt(node.disk.operations + 3 * operations, () => {
        hasDied = true;
        cluster.crash(node, true);
      });
      cluster.start(node);
      await cluster.require("the power fails", () => hasDied);
    }
    assert.ok(logged(cluster, "far behind the WAL") > 3);
    cluster.start(node);
  }));

test("a start continues if the disk has no space for the preceding replay", () =>
  simulate(LAGGING, async (cluster, node) => {
    node.disk.capacityBytes = node.disk.usedBytes;
    cluster.start(node);
    await cluster.require("it starts", () => node.running !== undefined);
    assert.equal(logged(cluster, "failed to replay the WAL before the start"), 1);
    node.disk.capacityBytes = Number.MAX_SAFE_INTEGER;
  }));
