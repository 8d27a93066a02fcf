/**
 * A member whose last write left entries in the WAL without the HardState that follows them, or whose WAL lags behind
 * its database.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
// The server imports this lazily, which would take real time that is not simulated.
import "../../src/etcd/member/bootstrap/force-new-cluster.ts";
import type { MemberLog } from "../../src/etcd/member/raft/member-log.ts";
import { type Entry, EntryType, MessageType } from "../../src/etcd/raft/types.ts";
import { createMember } from "../../src/etcd/state/membership/member.ts";
import type { RunningMember } from "../../src/start/running-member.ts";
import { CONFIG, type SimulatedCluster } from "./cluster.ts";
import { DurabilityChecker } from "./durability-checker.ts";
import { checkSame } from "./lagging-follower.ts";
import { memberNetwork } from "./member-network.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, put, settled } from "./serving-cluster.ts";

const WHOLE_LOG = {
  strictReconfigCheck: false,
  snapshotCatchupEntries: 5000,
  features: { ...CONFIG.features, InitialCorruptCheck: false },
};

const isChange = ({ type }: Entry): boolean => type === EntryType.EntryConfChange;

/** The power fails in the first write that has such an entry. */
async function tear(cluster: SimulatedCluster, node: SimulatedNode, isLast: (entry: Entry) => boolean): Promise<void> {
  const { log } = node.running!.member.raft;
  const append = log.append.bind(log);
  log.append = (hardState, entries, isAlone) => {
    if (!entries.some(isLast)) return append(hardState, entries, isAlone);
    log.append = () => new Promise(() => undefined);
    void append(undefined, entries, isAlone)!.then(() => cluster.crash(node, true));
    return new Promise(() => undefined);
  };
  assert.ok(await cluster.runUntil(() => !node.alive, 5000));
}

/** Two changes of the configuration that change nothing. */
async function updateTwice(cluster: SimulatedCluster, { running, peerUrls }: SimulatedNode): Promise<void> {
  for (let i = 0; i < 2; i++)
    await cluster.await(running!.cluster.updateMember(running!.member.memberId, peerUrls), 3000, "an update");
}

function startForced(cluster: SimulatedCluster, node: SimulatedNode): Promise<RunningMember> {
  for (const other of cluster.alive) cluster.crash(other, false);
  // The checkers know only the cluster that is lost.
  node.onStart = undefined;
  const options = { network: memberNetwork(cluster.network, node), config: { forceNewCluster: true } };
  return cluster.await(node.start(options), 30_000, "the start");
}

test("a member restarts from its snapshot even if the WAL does not record those entries as committed", async () => {
  const { cluster, leader } = await clusterOf(3, 1, WHOLE_LOG);
  const torn = cluster.nodes.find((node) => node !== leader)!;
  await cluster.run(1000);
  cluster.network.isolate(torn);
  // More than fits into the first segment.
  for (let i = 0; i < 70; i++) await put(cluster, leader, "key", "v".repeat(5000));
  await updateTwice(cluster, leader);
  cluster.network.rejoin(torn);
  await tear(cluster, torn, isChange);
  cluster.network.isolate(torn);
  cluster.start(torn);
  await cluster.run(5000);
  // Until it hears from a leader, the member would keep the segment for lagging peers.
  await cluster.await(torn.running!.member.snapshotFiles.freeDiskSpace(), 1000, "the purge");
  const names = await cluster.await(torn.disk.list("data/member/wal"), 1000, "the files");
  assert.ok(!names.some((name) => name.startsWith("0000000000000000-")), "the first segment is purged");
  cluster.crash(torn, false);
  cluster.network.rejoin(torn);
  cluster.start(torn);
  await checkSame(cluster, leader, torn);
});

test("--force-new-cluster refuses a learner whose log does not say that its addition is committed, though a change follows", async () => {
  const { cluster, leader } = await clusterOf(3, 1, WHOLE_LOG);
  const learner = cluster.prepareJoin();
  const added = createMember({ id: cluster.newMemberId(learner), peerURLs: learner.peerUrls, isLearner: true });
  await cluster.await(leader.running!.cluster.addMember(added), 1000, "the addition");
  await updateTwice(cluster, leader);
  cluster.network.block(leader.name, learner.name);
  cluster.start(learner);
  assert.ok(await cluster.runUntil(() => learner.alive, 30_000));
  cluster.network.healAll();
  await tear(cluster, learner, isChange);
  await assert.rejects(startForced(cluster, learner), /is a learner/);
});

test("--force-new-cluster refuses a learner whose promotion is in its log, but not known to be committed", async () => {
  const { cluster, leader } = await clusterOf(3, 1, WHOLE_LOG);
  const service = leader.running!.cluster;
  const learner = cluster.prepareJoin();
  const added = createMember({ id: cluster.newMemberId(learner), peerURLs: learner.peerUrls, isLearner: true });
  await cluster.await(service.addMember(added), 1000, "the addition");
  cluster.start(learner);
  assert.ok(await cluster.runUntil(() => learner.running?.member.isPublished === true, 30_000));
  await cluster.run(1000);
  const promoted = service.promoteMember(added.id, undefined);
  await tear(cluster, learner, isChange);
  await cluster.await(promoted, 1000, "the promotion");
  await assert.rejects(startForced(cluster, learner), /is a learner/);
});

test("--force-new-cluster continues after the term of the last entry, which the hard state may lack", async () => {
  const { cluster, leader } = await clusterOf(3, 1, WHOLE_LOG);
  await cluster.run(1000);
  await settled(cluster);
  const [torn, next] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
  const { member: before } = torn.running!;
  const term = before.node.basicStatus().hardState.term + 1;
  // The member learns of the next term with that term's first entry.
  const { driver } = before.raft;
  const step = driver.step.bind(driver);
  driver.step = (message) => (message.type === MessageType.MsgApp ? step(message) : undefined);
  leader.running!.member.transferLeader(next.running!.member.memberId);
  await tear(cluster, torn, (entry) => entry.term === term);
  const { member } = await startForced(cluster, torn);
  assert.ok(await cluster.runUntil(() => member.isPublished, 5000));
  const terms = member.node.entriesAfter(0).map((entry) => entry.term);
  assert.deepEqual(
    terms,
    terms.toSorted((a, b) => a - b),
  );
});

test("--force-new-cluster makes a member leader even if its log ends before the removal of the previous owner of its URL", async () => {
  const { cluster, leader } = await clusterOf(3, 1, WHOLE_LOG);
  const service = leader.running!.cluster;
  const joiner = cluster.prepareJoin();
  const add = (id: bigint): Promise<unknown> =>
    cluster.await(service.addMember(createMember({ id, peerURLs: joiner.peerUrls })), 1000, "an addition");
  await add(7n);
  await updateTwice(cluster, leader);
  // More than one message holds.
  for (let i = 0; i < 3; i++) await put(cluster, leader, "key", "v".repeat(500_000));
  await cluster.await(service.removeMember(7n), 1000, "the removal");
  await add(8n);
  cluster.network.block(leader.name, joiner.name);
  cluster.start(joiner);
  assert.ok(await cluster.runUntil(() => joiner.alive, 30_000));
  cluster.network.healAll();
  await tear(cluster, joiner, isChange);
  const { member } = await startForced(cluster, joiner);
  assert.ok(await cluster.runUntil(() => member.isLeader, 5000));
  assert.deepEqual(
    member.state.cluster.members().map(({ id, peerURLs }) => [id, peerURLs]),
    [[8n, joiner.peerUrls]],
  );
});

/** A follower whose database has a membership change and a put, while `write` intercepted their WAL appends. */
async function aheadOfItsLog(write: (append: MemberLog["append"]) => MemberLog["append"]) {
  const { cluster, leader } = await clusterOf(3, 1, { ...WHOLE_LOG, snapshotCount: 10_000 });
  await cluster.run(1000);
  const node = cluster.nodes.find((each) => each !== leader)!;
  const { raft, memberId } = node.running!.member;
  DurabilityChecker.of(node.running!.member).excuse();
  raft.log.append = write(raft.log.append.bind(raft.log));
  await cluster.await(leader.running!.cluster.updateMember(memberId, node.peerUrls), 3000, "an update");
  await put(cluster, leader, "key", "value");
  await cluster.run(1000);
  return { cluster, node };
}

test("--force-new-cluster continues after a membership change that only the database records as committed", async () => {
  const { cluster, node } = await aheadOfItsLog((append) => (_state, entries) => append(undefined, entries, false));
  const { member } = await startForced(cluster, node);
  assert.ok(await cluster.runUntil(() => member.isLeader, 5000));
  assert.equal(member.state.store.revision, 2);
});

test("--force-new-cluster refuses a log that ends before the database, because no peer is left to send the rest", async () => {
  const { cluster, node } = await aheadOfItsLog(() => () => undefined);
  await assert.rejects(startForced(cluster, node), /the log ends here/);
  assert.ok(
    cluster.log.lines.some(({ message }) => message === "adjusted commit index is ahead of the last WAL entry"),
  );
});
