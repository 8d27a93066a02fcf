/** Requests during leader changes, and cluster versions: specific situations that the random runs have found. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DowngradeAction } from "../../src/base/proto/generated/rpc.ts";
import { VersionKeeper } from "../../src/etcd/member/upkeep/version-keeper.ts";
import { FakeCall } from "../support/fake-call.ts";
import { runScenario } from "./scenario.ts";
import { clusterOf, grant, requestPut, settled } from "./serving-cluster.ts";

test("reads are answered while the leadership is handed over", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    const { member } = leader.running!;
    await cluster.await(Promise.all(cluster.nodes.map(({ running }) => running!.member.ready)), 5000, "the start");
    await grant(cluster, leader, 77n, 60);
    const reads: Promise<unknown>[] = [];
    member.transferLeader(cluster.nodes.find((node) => node !== leader)!.running!.member.memberId);
    for (let i = 0; i < 30; i++) {
      for (const { running } of cluster.nodes)
        reads.push(running!.member.linearizableRead(), running!.leases.timeToLive({ id: 77n, keys: false }));
      await cluster.run(3);
    }
    await cluster.await(Promise.all(reads), 2000, `the reads, seed ${seed}`);
    assert.ok(!member.isLeader);
  }
});

test("a read index request includes its member, because an etcd 3.6 leader merges requests with equal IDs", async (t) => {
  const { cluster } = await clusterOf(3, 1);
  for (const { running } of cluster.nodes) {
    const { member } = running!;
    const asked = t.mock.method(member.node, "readIndex");
    await cluster.await(member.linearizableRead(), 1000, "a read");
    const context = Buffer.from(asked.mock.calls[0]!.arguments[0]);
    assert.deepEqual([context.length, context.readBigUInt64BE() >> 48n], [8, member.memberId & 0xffffn]);
  }
});

test("a paused leader forwards the writes that it receives before it learns of its successor", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    const { member } = leader.running!;
    leader.process.stop();
    for (const other of cluster.nodes) if (other !== leader) cluster.network.block(other.name, leader.name);
    assert.ok(await cluster.runUntil(() => cluster.leader !== leader, 10_000), "another one leads");
    leader.process.continue();
    const { revision } = cluster.leader!.running!.member.state.store;
    // The first calls come before the first tick, the others after it.
    const calls: Promise<unknown>[] = [];
    for (let i = 0; i < 10; i++) {
      calls.push(requestPut(leader, `k${i}`));
      await cluster.run(10);
    }
    assert.ok(member.isLeader, "it does not know better yet");
    cluster.network.healAll();
    await cluster.await(Promise.all(calls), 3000, `the puts, seed ${seed}`);
    await settled(cluster);
    assert.equal(cluster.leader!.running!.member.state.store.revision, revision + calls.length);
  }
});

test("a proposal during a leadership transfer reaches the next leader exactly once", async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    const others = cluster.nodes.filter((node) => node !== leader);
    // A founder takes part in later elections only once it has caught up.
    await cluster.await(Promise.all(others.map(({ running }) => running!.member.ready)), 10_000, "the start");
    const { member } = leader.running!;
    const { revision } = member.state.store;
    member.transferLeader(others[seed % 2]!.running!.member.memberId);
    const calls: Promise<unknown>[] = [];
    for (let i = 0; i < 10; i++) {
      for (const node of cluster.nodes) calls.push(requestPut(node, `${node.name}-${i}`));
      await cluster.run(1);
    }
    await cluster.await(Promise.all(calls), 800, `the puts, seed ${seed}`);
    assert.notEqual(cluster.leader, leader);
    await settled(cluster);
    assert.equal(cluster.leader!.running!.member.state.store.revision, revision + calls.length);
  }
});

test("writes sent to followers after the leader was killed reach the next leader exactly once", async () => {
  for (let seed = 1; seed <= 10; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    const others = cluster.nodes.filter((node) => node !== leader);
    const { revision } = leader.running!.member.state.store;
    cluster.crash(leader, false);
    const calls: Promise<unknown>[] = [];
    for (let i = 0; i < 10; i++) {
      for (const node of others) calls.push(requestPut(node, `${node.name}-${i}`));
      await cluster.run(50);
    }
    await cluster.await(Promise.all(calls), 4000, `the puts, seed ${seed}`);
    await settled(cluster);
    assert.equal(cluster.leader!.running!.member.state.store.revision, revision + calls.length);
  }
});

const DOWNGRADES = { members: 3, durationMs: 15_000, faultEveryMs: 700 } as const;

test("downgrades that are enabled and cancelled under faults leave one cluster version, and every file follows it", async () => {
  for (let seed = 1, downgraded = 0; downgraded < 3; seed++) {
    const faults = ["downgrade", "crash", "partition", "transfer", "weather"] as const;
    const result = await runScenario({ ...DOWNGRADES, seed, faults });
    if (result.faults.has("downgrade")) downgraded++;
    assert.ok(seed < 10, "one run in three has the fault");
  }
});

test("a storage version that does not follow the cluster version is found", async () => {
  const update = Object.getOwnPropertyDescriptor(VersionKeeper.prototype, "updateStorageVersion")!;
  let calls = 0;
  VersionKeeper.prototype.updateStorageVersion = function (this: VersionKeeper): void {
    // The storage version follows the cluster version at first, and is never updated later.
    if (++calls < 30) (update.value as () => void).call(this);
  };
  try {
    const faults = ["downgrade", "transfer"] as const;
    // Which seeds end in a downgrade changes with the sources.
    const runs = async (): Promise<void> => {
      for (let seed = 1; seed <= 8; seed++) await runScenario({ ...DOWNGRADES, seed, faults });
    };
    await assert.rejects(runs(), /versions \d+ ms after the last downgrade: .*storage 3\.[56]/);
  } finally {
    Object.defineProperty(VersionKeeper.prototype, "updateStorageVersion", update);
  }
});

test("a lagging member cancels a downgrade that it has not applied yet", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const { member, maintenance } = leader.running!;
  assert.ok(await cluster.runUntil(() => member.state.cluster.version?.minor === 7, 10_000));
  const behind = cluster.nodes.find((node) => node !== leader)!;
  cluster.network.isolate(behind);
  await cluster.await(maintenance.downgrade(DowngradeAction.ENABLE, "3.6"), 1000, "the downgrade");
  cluster.network.rejoin(behind);
  await cluster.await(behind.running!.maintenance.downgrade(DowngradeAction.CANCEL, ""), 5000, "its end");
  assert.equal(member.state.cluster.downgradeInfo.enabled, false);
});

test("moving the leadership to a partitioned member reports failure", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const absent = cluster.nodes.find((node) => node !== leader)!;
  cluster.network.isolate(absent);
  const moved = leader.running!.maintenance.moveLeader(absent.running!.member.memberId, new FakeCall());
  await assert.rejects(cluster.await(moved, 10_000, "an answer"), { kind: "TimeoutLeaderTransfer" });
});
