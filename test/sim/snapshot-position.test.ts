/** The index, term and members in a snapshot's metadata, compared with those of the database that comes with it. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import type { ConfState, Message, Snapshot } from "../../src/etcd/raft/types.ts";
import { saveConfState } from "../../src/etcd/state/apply/consistent-index.ts";
import { confStateOf } from "../../src/etcd/state/membership/conf-state-json.ts";
import { createMember } from "../../src/etcd/state/membership/member.ts";
import { saveMember } from "../../src/etcd/state/membership/membership-store.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import { decodeV2Membership } from "../support/v2-membership.ts";
import { checkSame, fallBehind, SNAPSHOTS } from "./lagging-follower.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, put, settled } from "./serving-cluster.ts";

test("a snapshot names the members that its database holds, also when one is added while it is made", async () => {
  for (let seed = 1; seed <= 8; seed++) {
    const { cluster, leader } = await clusterOf(3, seed, { ...SNAPSHOTS, strictReconfigCheck: false });
    const { member, cluster: service } = leader.running!;
    const sent: Snapshot[] = [];
    Object.assign(member.peers, {
      sendSnapshot: async ({ snapshot }: Message) => {
        sent.push(snapshot!);
        return false;
      },
    });
    await fallBehind(cluster, leader, cluster.nodes.find((node) => node !== leader)!);
    leader.disk.inject({ operations: ["datasync"], path: "snap/db", times: 1000, stallMs: 30 });
    await cluster.run(seed * 15);
    const added = createMember({ id: 7n, peerURLs: ["http://127.0.0.1:20500"], isLearner: true });
    await cluster.await(service.addMember(added), 1000, "the addition");
    assert.ok(await cluster.runUntil(() => sent.length >= 5, 5000));
    for (const { data, metadata } of sent) {
      const { voters, learners } = metadata!.confState!;
      const named = decodeV2Membership(data)!.members.map(({ id }) => id);
      assert.deepEqual(
        named,
        [...learners, ...voters].sort((a, b) => (a < b ? -1 : 1)),
        `seed ${seed}`,
      );
    }
  }
});

test("a restored cluster can send a follower a snapshot, although its database still has the old cluster's Raft configuration", async () => {
  const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
  const before = confStateOf([createMember({ id: 99n })]);
  for (const { running } of cluster.nodes) {
    const { backend } = running!.member.state;
    saveConfState(backend, before);
    backend.endBatch();
  }
  const follower = cluster.nodes.find((node) => node !== leader)!;
  await fallBehind(cluster, leader, follower);
  await checkSame(cluster, leader, follower);
});

test("a snapshot's members come from its Raft configuration, because an etcd 3.5 leader may have others in its database", async () => {
  const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
  const { peers, state, confState } = leader.running!.member;
  saveMember(state.backend, createMember({ id: 99n, peerURLs: ["http://former:2380"] }));
  state.backend.endBatch();
  const send = peers.sendSnapshot.bind(peers);
  Object.assign(peers, {
    sendSnapshot: (message: Message, database: Parameters<typeof send>[1]) => {
      const { data, metadata } = message.snapshot!;
      return send({ ...message, snapshot: { data, metadata: { ...metadata!, confState } } }, database);
    },
  });
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const before = follower.running!.member.state;
  await fallBehind(cluster, leader, follower);
  await checkSame(cluster, leader, follower);
  const after = follower.running!.member.state;
  assert.notEqual(after, before);
  assert.equal(after.cluster.members().length, 3);
});

test("entries after a snapshot that its database already contains are not applied again", async () => {
  const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const { state } = leader.running!.member;
  sendWithOlderIndex(leader, follower);
  await fallBehind(cluster, leader, follower);
  await settled(cluster);
  assert.equal(follower.running!.member.state.store.revision, state.store.revision);
});

test("a member that was added while a snapshot waited for the disk is still known after a crash", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { ...SNAPSHOTS, strictReconfigCheck: false });
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const { member } = follower.running!;
  // The follower has the addition, and cannot apply it yet.
  follower.disk.inject({ operations: ["datasync"], path: "snap/db", stallMs: 7000 });
  cluster.blameDisk(follower);
  while (!member.state.backend.isBehind) await put(cluster, leader, "key", "v".repeat(10_000));
  const added = createMember({ id: 7n, peerURLs: ["http://127.0.0.1:20500"], isLearner: true });
  await cluster.await(leader.running!.cluster.addMember(added), 1000, "the addition");
  for (let i = 0; i < 12; i++) await put(cluster, leader, "key", "value");
  await fallBehind(cluster, leader, follower);
  // The file of the leader's snapshot takes longer than those of its own that follow.
  follower.disk.inject({ operations: ["datasync"], path: ".snap.tmp", stallMs: 1e6 });
  assert.ok(await cluster.runUntil(() => member.node.pendingSnapshotIndex > 0, 1000));
  assert.equal(member.state.cluster.member(added.id), undefined);
  assert.ok(await cluster.runUntil(() => member.state.cluster.member(added.id) !== undefined, 5000));
  await cluster.run(1000);
  cluster.crash(follower, true);
  cluster.network.isolate(follower);
  cluster.start(follower);
  assert.ok(await cluster.runUntil(() => follower.alive, 30_000));
  assert.deepEqual(follower.running!.member.confState.learners, [added.id]);
});

test("Raft learns of a membership change that comes after a snapshot but is already in its database", async () => {
  for (const isRemoval of [false, true]) {
    const { cluster, leader } = await clusterOf(3, 1, { ...SNAPSHOTS, strictReconfigCheck: false });
    const follower = cluster.nodes.find((node) => node !== leader)!;
    const { member, cluster: members } = leader.running!;
    const learner = createMember({ id: 7n, peerURLs: ["http://127.0.0.1:20500"], isLearner: true });
    if (isRemoval) await cluster.await(members.addMember(learner), 1000, "the addition");
    // As from etcd 3.6, which starts with the configuration that its log says is committed.
    sendWithOlderIndex(leader, follower, member.confState);
    await fallBehind(cluster, leader, follower, async () => {
      await cluster.await(
        isRemoval ? members.removeMember(learner.id) : members.addMember(learner),
        1000,
        "the change",
      );
    });
    await settled(cluster);
    const learnersOfRaft = (): bigint[] => follower.running!.member.node.status().config.confState().learners;
    assert.deepEqual(learnersOfRaft(), member.confState.learners);
    // Triggers the follower's next snapshot, from which a restart begins.
    for (let i = 0; i < 12; i++) await put(cluster, leader, "key", "value");
    await cluster.run(1000);
    cluster.crash(follower, true);
    cluster.start(follower);
    assert.ok(await cluster.runUntil(() => follower.alive, 10_000));
    assert.deepEqual(learnersOfRaft(), member.confState.learners);
  }
});

test("the learner of a single voter starts with a database that is ahead of its log", async () => {
  const { cluster, leader } = await clusterOf(1, 1, SNAPSHOTS);
  const learner = cluster.prepareJoin();
  const added = createMember({ id: cluster.newMemberId(learner), peerURLs: learner.peerUrls, isLearner: true });
  await cluster.await(leader.running!.cluster.addMember(added), 1000, "the addition");
  cluster.start(learner);
  assert.ok(await cluster.runUntil(() => learner.running?.member.isPublished === true, 10_000));
  sendWithOlderIndex(leader, learner);
  const { member } = learner.running!;
  const { driver } = member.raft;
  const step = driver.step.bind(driver);
  driver.step = (message) => {
    step(message);
    if (message.snapshot !== undefined) cluster.network.isolate(learner);
  };
  await fallBehind(cluster, leader, learner);
  const { store } = leader.running!.member.state;
  assert.ok(await cluster.runUntil(() => member.state.store.revision === store.revision, 10_000));
  assert.equal(member.appliedIndex, leader.running!.member.appliedIndex - 1);
  cluster.crash(learner, true);
  cluster.start(learner);
  assert.ok(await cluster.runUntil(() => learner.alive, 30_000));
  learner.running!.member.onApplied.clear();
  cluster.network.rejoin(learner);
  await checkSame(cluster, leader, learner);
});

test("a leader that has applied nothing to a database of etcd 3.4 sends it with the term of its log", async () => {
  const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
  const [follower, other] = cluster.nodes.filter((node) => node !== leader);
  // A founder that has never caught up would wait for the third member.
  await cluster.run(1000);
  await fallBehind(cluster, leader, follower!);
  for (const node of [follower!, other!]) cluster.crash(node, false);
  const { backend } = leader.running!.member.state;
  backend.delete(Bucket.Meta, utf8("term"));
  backend.endBatch();
  await cluster.await(cluster.stop(leader), 10_000, "the stop");
  cluster.crash(leader, false);
  for (const node of [leader, follower!]) cluster.start(node);
  assert.ok(await cluster.runUntil(() => follower!.running?.member.isPublished === true, 5000));
});

/** Imitates an etcd that was killed before its WAL marked the last entry as committed. */
function sendWithOlderIndex(leader: SimulatedNode, follower: SimulatedNode, confState?: ConfState): void {
  const { peers } = leader.running!.member;
  const send = peers.sendSnapshot.bind(peers);
  peers.sendSnapshot = (message, database) => {
    const { data, metadata } = message.snapshot!;
    const older = { ...metadata!, index: metadata!.index - 1, confState: confState ?? metadata!.confState };
    return send({ ...message, snapshot: { data, metadata: older } }, database);
  };
  // The checker expects no state to be ahead of its index.
  follower.running!.member.onApplied.clear();
}
