/** One of two voters is removed: the other one must be able to lead without it, whatever happens meanwhile. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { WalWriteError } from "../../src/etcd/disk/wal/wal-problem.ts";
import { MessageType, NONE, newMessage } from "../../src/etcd/raft/types.ts";
import { removeChange } from "../../src/etcd/state/membership/conf-change-context.ts";
import type { DiskFault } from "./disk-operations.ts";
import { clusterOf, put, requestPut } from "./serving-cluster.ts";

test("the remaining member of two leads again after a power failure, even if its database lacked the other's removal", async () => {
  for (const powerLoss of [true, false]) {
    const { cluster, leader } = await clusterOf(2, 1, { backendBatchIntervalMs: 60_000 });
    await cluster.run(6000);
    const other = cluster.nodes.find((node) => node !== leader)!;
    cluster.toBeRemoved.add(other);
    const removal = leader.running!.cluster.removeMember(other.running!.member.memberId);
    await cluster.await(removal, 1000, "the removal");
    await cluster.run(20);
    cluster.crash(leader, powerLoss);
    cluster.crash(other, false);
    cluster.start(leader);
    assert.ok(await cluster.runUntil(() => leader.running?.member.isLeader === true, 5000), "it needs nobody's vote");
  }
});

test("the remaining member of two leads again after a power failure just when the removal first becomes visible", async () => {
  for (let seed = 1; seed <= 12; seed++) {
    const { cluster, leader } = await clusterOf(2, seed);
    await cluster.run(6000);
    const other = cluster.nodes.find((node) => node !== leader)!;
    const { memberId, state } = other.running!.member;
    cluster.toBeRemoved.add(other);
    let isAnswered = false;
    void leader.running!.cluster.removeMember(memberId).then(() => (isAnswered = true));
    const isKnown = (): boolean => isAnswered || state.cluster.isRemoved(memberId);
    for (let step = 0; step < 10_000 && !isKnown(); step++) await cluster.run(0.1);
    assert.ok(isKnown());
    cluster.crash(leader, true);
    cluster.crash(other, false);
    cluster.start(leader);
    assert.ok(await cluster.runUntil(() => leader.running?.member.isLeader === true, 5000), `seed ${seed}`);
  }
});

/**
 * The leader is removing a member without a leadership transfer. It has just committed the removal, and its WAL stalls
 * or has another fault.
 */
async function stalledRemoval(whom: "leader" | "follower", fault: Partial<DiskFault> = { stallMs: 3000 }) {
  const { cluster, leader } = await clusterOf(2, 1, {}, { busy: false });
  await cluster.run(1000);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const leaving = whom === "leader" ? leader : follower;
  const commit = (): number => leader.running!.member.node.basicStatus().hardState.commit;
  const before = commit();
  cluster.toBeRemoved.add(leaving);
  const { member } = leader.running!;
  const removal = member.proposer.changeMembership(removeChange(leaving.running!.member.memberId));
  await cluster.world.runWhile(() => commit() === before);
  leader.disk.inject({ operations: ["datasync"], path: ".wal", ...fault });
  return { cluster, leader, member, removal, follower: follower.running!.member };
}

test("the leader of two syncs the other's removal first, even if it steps down in the event-loop iteration of the commit", async () => {
  const { cluster, member } = await stalledRemoval("follower");
  const from = member.state.cluster.members().find(({ id }) => id !== member.memberId)!.id;
  const term = member.node.basicStatus().hardState.term + 1;
  member.node.step({ ...newMessage(MessageType.MsgAppResp, member.memberId), from, term });
  const isAlone = (): boolean => member.state.cluster.members().length === 1;
  assert.ok(!(await cluster.runUntil(isAlone, 2900)), "not applied while the log stands still");
  assert.ok(await cluster.runUntil(() => isAlone() && member.isLeader, 20_000), "it leads afterwards");
});

test("the leader of two keeps its leadership while it syncs the removal of the other one", async () => {
  const { cluster, member, follower, removal } = await stalledRemoval("follower");
  assert.ok(!(await cluster.runUntil(() => !member.isLeader, 2900)));
  assert.ok(!follower.state.cluster.isRemoved(follower.memberId), "its heartbeats do not tell of the commit");
  assert.equal(member.state.cluster.members().length, 2);
  await cluster.await(removal, 1000, "the removal");
});

test("the leader of two does not announce the other's removal if syncing it fails", async () => {
  const { cluster, leader, member, removal, follower } = await stalledRemoval("follower", { code: "EIO" });
  removal.catch(() => undefined);
  await cluster.run(1000);
  assert.ok(leader.end instanceof WalWriteError);
  for (const { state } of [member, follower]) assert.equal(state.cluster.members().length, 2);
});

test("the leader of two announces its own removal at once, because after a crash only it would know", async () => {
  const { cluster, member, follower } = await stalledRemoval("leader");
  assert.ok(await cluster.runUntil(() => follower.state.cluster.isRemoved(member.memberId), 200));
});

test("the leader of two hands over before its removal, even if that was requested at a member that had just lost contact", async () => {
  const { cluster, leader } = await clusterOf(2, 1);
  await cluster.run(6000);
  const { member, cluster: service } = cluster.nodes.find((node) => node !== leader)!.running!;
  cluster.toBeRemoved.add(leader);
  // A pre-vote, which the leader refuses.
  member.node.campaign();
  member.raft.driver.schedule();
  await cluster.world.runWhile(() => member.leader !== NONE);
  const removal = service.removeMember(leader.running!.member.memberId);
  await cluster.await(removal, 3000, "the removal");
  assert.ok(member.isLeader, "who is left leads already");
});

test("the leader of two is not removed while the other one does not take over", async () => {
  const { cluster, leader } = await clusterOf(2, 1);
  await cluster.run(6000);
  const { member, cluster: service } = leader.running!;
  member.transferLeader = () => undefined;
  await assert.rejects(cluster.await(service.removeMember(member.memberId), 5000, "an answer"), /unhealthy cluster/);
  assert.equal(member.state.cluster.members().length, 2);
});

test("the leader of two hands over before its removal, even if the other member proposes it directly, as etcd does", async () => {
  for (let seed = 1; seed <= 6; seed++) {
    const { cluster, leader } = await clusterOf(2, seed);
    const other = cluster.nodes.find((node) => node !== leader)!;
    const { member } = other.running!;
    const { memberId, state } = leader.running!.member;
    cluster.toBeRemoved.add(leader);
    member.proposer.changeMembership(removeChange(memberId)).catch(() => undefined);
    await cluster.world.runWhile(() => !state.cluster.isRemoved(memberId));
    cluster.crash(other, true);
    cluster.crash(leader, false);
    cluster.start(other);
    assert.ok(await cluster.runUntil(() => other.running?.member.isLeader === true, 5000), `seed ${seed}`);
  }
});

test("the leader of two that cannot hand over for a directly proposed removal stays, and loses no write", async () => {
  const { cluster, leader } = await clusterOf(2, 1);
  const { member } = cluster.nodes.find((node) => node !== leader)!.running!;
  const { driver } = member.raft;
  const step = driver.step.bind(driver);
  driver.step = (message) => (message.type === MessageType.MsgTimeoutNow ? undefined : step(message));
  cluster.toBeRemoved.add(leader);
  const removal = assert.rejects(member.proposer.changeMembership(removeChange(member.leader)), /timed out/);
  for (let i = 0; i < 6; i++) {
    await cluster.await(requestPut(leader, "key"), 1200, "a put");
    await cluster.run(200);
  }
  await cluster.await(removal, 8000, "an answer");
  await put(cluster, leader, "key", "value");
});

test("a directly proposed removal reaches the next leader only after it could apply its log, because etcd would ignore it earlier", async () => {
  const { cluster, leader } = await clusterOf(2, 1);
  const { member } = cluster.nodes.find((node) => node !== leader)!.running!;
  cluster.toBeRemoved.add(leader);
  const removal = member.proposer.changeMembership(removeChange(member.leader));
  await cluster.world.runWhile(() => !member.isLeader);
  await cluster.run(1.5 * member.config.heartbeatIntervalMs);
  assert.equal(member.node.voterCount, 2);
  await cluster.await(removal, 500, "the removal");
});
