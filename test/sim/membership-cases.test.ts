/** Membership changes in a running cluster, step by step. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8, utf8Text } from "../../src/base/bytes.ts";
import { PutRequest } from "../../src/base/proto/generated/rpc.ts";
import { healthSource } from "../../src/etcd/api/services/health-source.ts";
import { MemberRemovedError } from "../../src/etcd/member/peer/peer-error.ts";
import { EntryType, NONE } from "../../src/etcd/raft/types.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { removeChange } from "../../src/etcd/state/membership/conf-change-context.ts";
import { createMember } from "../../src/etcd/state/membership/member.ts";
import { saveMember } from "../../src/etcd/state/membership/membership-store.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import { CONFIG } from "./cluster.ts";
import { settle } from "./final-checks.ts";
import { memberNetwork } from "./member-network.ts";
import { Nemesis } from "./nemesis.ts";
import { clusterOf, put, requestPut, settled } from "./serving-cluster.ts";

test("a proposal after the leader was removed waits for the next leader", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    // Members must have been connected for five seconds before one can be removed.
    await cluster.run(6000);
    const others = cluster.nodes.filter((node) => node !== leader);
    cluster.toBeRemoved.add(leader);
    // Proposes the removal as an etcd member does. Ours would first have the leader transfer its leadership.
    const removal = removeChange(leader.running!.member.memberId);
    await cluster.await(others[0]!.running!.member.proposer.changeMembership(removal), 1000, "the removal");
    await cluster.run(10);
    const puts = others.map((node) => put(cluster, node, node.name, "value"));
    await cluster.await(Promise.all(puts), 2000, `the puts, seed ${seed}`);
  }
});

test("a leader that is to be removed hands over first: no write fails or waits for an election", async () => {
  for (const seed of [2, 6, 11]) {
    const { cluster, leader } = await clusterOf(3, seed, { snapshotCatchupEntries: 5000 });
    await cluster.run(6000);
    cluster.toBeRemoved.add(leader);
    const asked = cluster.nodes[seed % 3]!.running!.cluster;
    const startMs = cluster.world.now();
    const calls: Promise<unknown>[] = [asked.removeMember(leader.running!.member.memberId)];
    for (let i = 0; i < 40; i++) {
      for (const node of cluster.nodes) calls.push(requestPut(node, `${node.name}-${i}`));
      await cluster.run(1);
    }
    await cluster.await(Promise.all(calls), 2000, `the removal and the puts, seed ${seed}`);
    // A transfer skips the pre-vote, with which every other election begins.
    const timeouts = cluster.log.lines.filter(({ atMs, message }) => atMs >= startMs && /pre-candidate/.test(message));
    assert.deepEqual(timeouts, []);
  }
});

test("a follower that is behind, and is asked to remove the leader, has another member take over", async () => {
  const { cluster, leader } = await clusterOf(5, 1, { snapshotCatchupEntries: 5000 });
  await cluster.run(6000);
  const [behind, other] = cluster.nodes.filter((node) => node !== leader);
  behind!.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 4000 });
  cluster.blameDisk(behind!);
  await put(cluster, leader, "key", "value");
  cluster.toBeRemoved.add(leader);
  const removal = behind!.running!.cluster.removeMember(leader.running!.member.memberId);
  for (let i = 0; i < 40; i++) {
    await cluster.await(requestPut(other!, "key"), 300, "a put");
    await cluster.run(50);
  }
  await cluster.await(removal, 3000, "the removal");
});

test("a slow follower that removes the leader takes over itself if the other one does not", async () => {
  // The strict check would refuse the removal, because the other follower's disk stalls.
  const { cluster, leader } = await clusterOf(3, 1, { snapshotCatchupEntries: 5000, strictReconfigCheck: false });
  await cluster.run(6000);
  const [asked, other] = cluster.nodes.filter((node) => node !== leader);
  asked!.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 400 });
  await put(cluster, leader, "key", "value");
  other!.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 4000 });
  for (const node of [asked!, other!]) cluster.blameDisk(node);
  const written = requestPut(leader, "key");
  cluster.toBeRemoved.add(leader);
  const removal = asked!.running!.cluster.removeMember(leader.running!.member.memberId);
  await cluster.await(Promise.all([written, removal]), 3000, "the removal");
  assert.equal(cluster.leader?.name, asked!.name);
});

test("a leader that removes itself reports success, even if it learns that only from peers that reject it", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  await cluster.run(6000);
  cluster.toBeRemoved.add(leader);
  const { member, cluster: service } = leader.running!;
  const removal = service.removeMember(member.memberId);
  const others = cluster.nodes.filter((node) => node !== leader);
  await cluster.world.runWhile(() =>
    others.every(({ running }) => running!.member.node.confChangeObstacle !== "uncommitted change"),
  );
  assert.ok(member.leader !== NONE && !member.isLeader, "it hands over");
  for (const { name } of others) cluster.network.block(name, leader.name);
  const isRemoved = (): boolean =>
    others.every(({ running }) => running!.member.state.cluster.isRemoved(member.memberId));
  assert.ok(await cluster.runUntil(isRemoved, 1000));
  // This is what the server does when its peers reject it.
  member.end(new MemberRemovedError());
  member.raft.refuseRequests();
  const left = others.map(({ running }) => running!.member.memberId);
  const answer = await cluster.await(removal, 100, "the answer");
  assert.deepEqual(new Set(answer.map(({ id }) => id)), new Set(left));
});

test("a leader's removal is checked again after the handover, because another member may have been removed meanwhile", async () => {
  const { cluster, leader } = await clusterOf(4, 1);
  await cluster.run(6000);
  const [asked, other, down] = cluster.nodes.filter((node) => node !== leader);
  cluster.crash(down!, false);
  await cluster.run(1000);
  const remove = (node: typeof leader): Promise<string> => {
    cluster.toBeRemoved.add(node);
    return asked!.running!.cluster.removeMember(node.running!.member.memberId).then(
      () => "removed",
      (error: Error) => error.message,
    );
  };
  const first = remove(leader);
  await cluster.run(100);
  const outcomes = await cluster.await(Promise.all([first, remove(other!)]), 3000, "the answers");
  assert.deepEqual(outcomes, ["etcdserver: unhealthy cluster", "removed"]);
  await put(cluster, asked!, "key", "value");
});

test("a promotion requested at a follower goes to the next leader if the current one is gone", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    await cluster.run(6000);
    const learner = cluster.prepareJoin();
    const id = cluster.newMemberId(learner);
    const added = createMember({ id, peerURLs: learner.peerUrls, isLearner: true });
    await cluster.await(leader.running!.cluster.addMember(added), 1000, "the addition");
    cluster.start(learner);
    const { member } = leader.running!;
    assert.ok(await cluster.runUntil(() => learner.running?.member.appliedIndex === member.appliedIndex, 5000));
    const follower = cluster.nodes.find((node) => node !== leader)!.running!;
    cluster.crash(leader, false);
    const outcome = follower.cluster.promoteMember(id, undefined).then(
      () => "promoted",
      (error: Error) => error.message,
    );
    // The next leader may not have heard from the learner yet.
    assert.match(await cluster.await(outcome, 4000, "an answer"), /^promoted$|in sync with leader$/);
  }
});

test("the last voter is not removed even without the strict check, because it could never start again", async () => {
  const { cluster, leader } = await clusterOf(1, 1, { strictReconfigCheck: false });
  const { member, cluster: service } = leader.running!;
  await assert.rejects(cluster.await(service.removeMember(member.memberId), 1000, "an answer"), /not enough started/);
  await put(cluster, leader, "key", "value");
});

test("a member works with voters that its database lists as learners, as etcd 3.5.16 leaves them after a promotion", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { features: { ...CONFIG.features, InitialCorruptCheck: false } });
  const { memberId, state } = leader.running!.member;
  for (const member of state.cluster.members())
    saveMember(state.backend, { ...member, isLearner: member.id !== memberId });
  state.backend.endBatch();
  await cluster.await(state.backend.commit(), 1000, "a commit");
  cluster.crash(leader, true);
  cluster.network.isolate(leader);
  cluster.start(leader);
  assert.ok(!(await cluster.runUntil(() => leader.running?.member.isLeader === true, 5000)), "it needs another vote");
  assert.equal(leader.running!.member.state.cluster.votingMembers().length, 3);
});

test("a member of the old cluster that etcdctl 3.4 leaves in a restored database has no vote", async () => {
  for (const snapshotCount of [10, 10_000]) {
    const { cluster, leader } = await clusterOf(1, 1, { snapshotCount });
    for (let i = 0; i < 20; i++) await put(cluster, leader, `key${i}`, "value");
    const { state } = leader.running!.member;
    saveMember(state.backend, createMember({ id: 0xabcn, name: "former", peerURLs: ["http://former:2380"] }));
    state.backend.endBatch();
    await cluster.await(state.backend.commit(), 1000, "a commit");
    cluster.crash(leader, true);
    cluster.start(leader);
    assert.ok(await cluster.runUntil(() => leader.running?.member.isLeader === true, 5000), "it needs nobody's vote");
    assert.equal(leader.running!.member.state.cluster.members().length, 1);
  }
});

test("a member knows the first of two added members, even if a torn write lost the commit index from its WAL", async () => {
  const { cluster, leader } = await clusterOf(3, 1, {
    strictReconfigCheck: false,
    snapshotCatchupEntries: 5000,
    features: { ...CONFIG.features, InitialCorruptCheck: false },
  });
  const torn = cluster.nodes.find((node) => node !== leader)!;
  cluster.network.isolate(torn);
  for (let i = 0; i < 2; i++) {
    const node = cluster.prepareJoin();
    const member = createMember({ id: cluster.newMemberId(node), peerURLs: node.peerUrls });
    await cluster.await(cluster.leader!.running!.cluster.addMember(member), 3000, "an addition");
    cluster.start(node);
    assert.ok(await cluster.runUntil(() => node.running?.member.isPublished === true, 20_000));
  }
  const { log } = torn.running!.member.raft;
  const append = log.append.bind(log);
  log.append = (hardState, entries, isAlone) => {
    if (entries.filter(({ type }) => type === EntryType.EntryConfChange).length < 2)
      return append(hardState, entries, isAlone);
    void append(undefined, entries, isAlone)!.then(() => cluster.crash(torn, true));
    return new Promise(() => undefined);
  };
  cluster.network.rejoin(torn);
  assert.ok(await cluster.runUntil(() => !torn.alive, 5000));
  // With one of the original members, it would have a majority of the old three, next to a majority of all five.
  const other = cluster.nodes.slice(0, 3).find((node) => node !== torn && node !== cluster.leader)!;
  for (const each of cluster.alive)
    if (each !== other)
      for (const { name } of [torn, other]) {
        cluster.network.block(each.name, name);
        cluster.network.block(name, each.name);
      }
  await put(cluster, cluster.leader!, "key", "value");
  cluster.start(torn);
  // If it commits another entry at that index, the simulation's checkers report it.
  await cluster.run(5000);
  assert.ok(torn.alive);
});

test("the second of two membership changes does not fail if the leader's disk is slower than its followers'", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    await cluster.run(6000);
    const learner = cluster.prepareJoin();
    const id = cluster.newMemberId(learner);
    const added = createMember({ id, peerURLs: learner.peerUrls, isLearner: true });
    const service = cluster.nodes.find((node) => node !== leader)!.running!.cluster;
    leader.disk.inject({ operations: ["write", "datasync"], path: "wal", times: 1000, stallMs: 100 });
    await cluster.await(service.addMember(added), 2000, "the addition");
    await cluster.await(service.updateMember(id, ["http://127.0.0.1:20500"]), 2000, `the update, seed ${seed}`);
    await cluster.await(leader.running!.cluster.removeMember(id), 2000, `the removal, seed ${seed}`);
  }
});

test("a membership change that waited for a leader succeeds, even if that leader must first commit its predecessor's write", async () => {
  for (const asked of [0, 1]) {
    const { cluster, leader } = await clusterOf(3, 1);
    const { memberId, proposer } = leader.running!.member;
    const others = cluster.nodes.filter((node) => node !== leader).map((node) => node.running!);
    // The followers have the write, but do not learn that it is committed.
    for (const node of cluster.nodes) if (node !== leader) cluster.network.block(node.name, leader.name);
    const bytes = PutRequest.encode(PutRequest.create({ key: new Uint8Array(1) }));
    proposer.request(RequestField.Put, bytes).catch(() => undefined);
    await cluster.run(50);
    cluster.crash(leader, false);
    // The first member to lose its leader becomes the next leader. The update goes to that member, or through the other
    // one.
    const update = new Promise<unknown>((resolve) => {
      let leaderless = 0;
      for (const { member, cluster: service } of others)
        member.onLeaderChange.add(() => {
          if (member.leader === NONE && leaderless++ === asked)
            resolve(service.updateMember(memberId, ["http://127.0.0.1:20500"]));
        });
    });
    await cluster.await(update, 3000, `the update, asked of ${asked}`);
  }
});

test("of two concurrent additions to a cluster of one, the second fails, because one running member would be no quorum", async () => {
  const { cluster, leader } = await clusterOf(1, 1);
  const service = leader.running!.cluster;
  const add = (port: number): Promise<string> => {
    const member = createMember({ id: BigInt(port), peerURLs: [`http://127.0.0.1:${port}`] });
    return service.addMember(member).then(
      () => "added",
      (error: Error) => error.message,
    );
  };
  const outcomes = await cluster.await(Promise.all([add(20500), add(20501)]), 10_000, "the answers");
  assert.deepEqual(outcomes, ["added", "etcdserver: request timed out"]);
});

test("unsafe membership changes are rejected with etcd's log messages", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const { member, cluster: service } = leader.running!;
  const refused = async (change: Promise<unknown>): Promise<string> => {
    await assert.rejects(cluster.await(change, 1000, "an answer"));
    return cluster.log.lines.findLast(({ message }) => message.startsWith("rejecting"))!.message;
  };
  const added = createMember({ id: 7n, peerURLs: ["http://127.0.0.1:20500"], isLearner: true });
  const follower = member.state.cluster.memberIds().find((id) => id !== member.memberId)!;
  const lines = [await refused(service.addMember(added)), await refused(service.removeMember(follower))];
  await cluster.run(6000);
  await cluster.await(service.addMember(added), 1000, "the addition");
  lines.push(await refused(service.promoteMember(added.id, undefined)));
  assert.deepEqual(lines, [
    "rejecting member add request; local member has not been connected to majority peers, reconfigure breaks active quorum",
    "rejecting member remove request; local member has not been connected to all peers, reconfigure breaks active quorum",
    "rejecting promote learner: learner is not ready",
  ]);
});

test("a leader does not hand over for a removal that is rejected", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const { member, cluster: service } = leader.running!;
  await assert.rejects(cluster.await(service.removeMember(member.memberId), 3000, "an answer"), { kind: "Unhealthy" });
  assert.ok(member.isLeader);
});

test("while a voter has yet to publish its name, a learner may be added, but no voter", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  await cluster.run(6000);
  const { member, cluster: service } = leader.running!;
  const { cluster: known } = member.state;
  // Connected, but without the name that it publishes when it has started.
  const voters = known.votingMembers().map((voter, at) => (at === 0 ? { ...voter, name: "" } : voter));
  known.votingMembers = () => voters;
  const add = (isLearner: boolean): Promise<unknown> =>
    cluster.await(
      service.addMember(createMember({ id: 7n, peerURLs: ["http://127.0.0.1:20500"], isLearner })),
      1000,
      "an answer",
    );
  await assert.rejects(add(false), { kind: "MemberNotEnoughStarted" });
  await add(true);
});

test("a learner's health check reports that it is a learner, and it may be removed when no voter can be spared", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  await cluster.run(6000);
  const { member, cluster: service } = leader.running!;
  const learner = cluster.prepareJoin();
  const id = cluster.newMemberId(learner);
  await cluster.await(
    service.addMember(createMember({ id, peerURLs: learner.peerUrls, isLearner: true })),
    1000,
    "the addition",
  );
  cluster.start(learner);
  assert.ok(await cluster.runUntil(() => learner.running?.member.appliedIndex === member.appliedIndex, 5000));
  assert.equal(healthSource(learner.running!.member).isLearner(), true);
  cluster.network.isolate(cluster.nodes.find((node) => node !== leader && node !== learner)!);
  await cluster.run(6000);
  cluster.toBeRemoved.add(learner);
  assert.equal((await cluster.await(service.removeMember(id), 1000, "the removal")).length, 3);
});

test("a partitioned member reports that it has no leader to health checks and promotion requests", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const { member, cluster: service } = leader.running!;
  const health = healthSource(member);
  assert.equal(health.hasLeader(), true);
  cluster.network.isolate(leader);
  assert.ok(await cluster.runUntil(() => !health.hasLeader(), 5000));
  assert.notEqual(await cluster.await(health.probeRead(false), 10_000, "the probe"), undefined);
  await assert.rejects(cluster.await(service.promoteMember(7n, undefined), 10_000, "an answer"), { kind: "NoLeader" });
  const probe = health.probeRead(false);
  await cluster.await(cluster.stop(leader), 60_000, "the stop");
  assert.equal(await probe, "etcdserver: server stopped");
});

test("--force-new-cluster makes a new cluster of the last member, with all committed data, and it restarts without the flag", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  for (let i = 0; i < 5; i++) await put(cluster, leader, `k${i}`, "before");
  await settled(cluster);
  for (const node of cluster.nodes) cluster.crash(node, true);
  // Many operators leave the flag set for later starts.
  for (const [i, forceNewCluster] of [true, true, false].entries()) {
    const options = { network: memberNetwork(cluster.network, leader), config: { forceNewCluster } };
    // A forced start imports a module, which takes real time that is not simulated.
    const { member } = await cluster.await(leader.start(options), Number.POSITIVE_INFINITY, "the start");
    assert.ok(await cluster.runUntil(() => member.isLeader, 5000));
    await put(cluster, leader, `${i}`, "after");
    assert.deepEqual(member.state.cluster.memberIds(), [member.memberId]);
    assert.equal(member.state.store.revision, 7 + i);
    cluster.crash(leader, true);
  }
});

test("--force-new-cluster permanently drops an uncommitted membership change and the entries after it", async () => {
  // The import takes real time that is not simulated.
  await import("../../src/etcd/member/bootstrap/force-new-cluster.ts");
  const { cluster, leader } = await clusterOf(3, 1);
  await put(cluster, leader, "committed", "v");
  for (const node of cluster.nodes) if (node !== leader) cluster.crash(node, true);
  const { proposer, memberId } = leader.running!.member;
  const propose = (request: Promise<unknown>): Promise<void> => {
    request.catch(() => undefined);
    return cluster.run(20);
  };
  await propose(requestPut(leader, "before"));
  await propose(proposer.changeMembership(removeChange(memberId)));
  // More than the entries that take their place.
  for (let i = 0; i < 5; i++) await propose(requestPut(leader, `behind${i}`));
  for (const forceNewCluster of [true, false]) {
    cluster.crash(leader, true);
    const options = { network: memberNetwork(cluster.network, leader), config: { forceNewCluster } };
    const { member } = await cluster.await(leader.start(options), 10_000, "the start");
    assert.ok(await cluster.runUntil(() => member.isPublished, 5000));
    assert.deepEqual(member.state.cluster.memberIds(), [memberId]);
    const { index, revision } = member.state.store;
    assert.deepEqual([index.get("before")?.isLive, index.get("behind0"), revision], [true, undefined, 3]);
  }
});

test("a member that was replaced before its first entry cannot know that, and a run settles without it", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  await cluster.run(6000);
  const service = leader.running!.cluster;
  const stale = cluster.prepareJoin();
  const add = (id: bigint): Promise<unknown> =>
    cluster.await(service.addMember(createMember({ id, peerURLs: stale.peerUrls, isLearner: true })), 1000, "adding");
  await add(7n);
  cluster.network.block(leader.name, stale.name);
  cluster.start(stale);
  assert.ok(await cluster.runUntil(() => stale.alive, 30_000));
  cluster.crash(stale, false);
  await cluster.await(service.removeMember(7n), 1000, "the removal");
  await add(8n);
  cluster.start(stale);
  assert.ok(await cluster.runUntil(() => stale.alive, 5000));
  await settle(cluster, new Nemesis(cluster, { random: cluster.random.fork(), faults: [], meanMs: 1000 }));
  assert.deepEqual([cluster.nodes.length, cluster.nodes.includes(stale)], [3, false]);
});

test("an addition that was rejected for a duplicate ID does not change that member's voting status at the next start", async () => {
  for (const isLearner of [true, false]) {
    const { cluster, leader } = await clusterOf(3, 1, { strictReconfigCheck: false });
    const service = leader.running!.cluster;
    // Members that are added with the same URL within one second get the same ID.
    const added = createMember({ id: 7n, peerURLs: ["http://127.0.0.1:20500"], isLearner });
    await cluster.await(service.addMember(added), 1000, "the addition");
    const again = service.addMember({ ...added, isLearner: !isLearner });
    await assert.rejects(cluster.await(again, 1000, "an answer"), /member ID already exist/);
    await cluster.run(500);
    cluster.crash(leader, false);
    cluster.start(leader);
    assert.ok(await cluster.runUntil(() => leader.alive, 10_000));
    assert.deepEqual(leader.running!.member.confState.learners, isLearner ? [added.id] : []);
  }
});

test("the database stores the Raft configuration after each membership change, for etcd's tools", async () => {
  const { cluster, leader } = await clusterOf(1, 1);
  const { member, cluster: service } = leader.running!;
  const learner = createMember({ id: 7n, peerURLs: cluster.prepareJoin().peerUrls, isLearner: true });
  await cluster.await(service.addMember(learner), 1000, "the addition");
  const stored = utf8Text(member.state.backend.get(Bucket.Meta, utf8("confState"))!);
  assert.equal(stored, `{"voters":[${member.memberId}],"learners":[7],"auto_leave":false}`);
});

test("a learner that has caught up is not promoted while too few voters have started", async (t) => {
  const { cluster, leader } = await clusterOf(3, 1);
  await cluster.run(6000);
  const { member, cluster: service } = leader.running!;
  const learner = cluster.prepareJoin();
  const id = cluster.newMemberId(learner);
  const added = service.addMember(createMember({ id, peerURLs: learner.peerUrls, isLearner: true }));
  await cluster.await(added, 1000, "the addition");
  cluster.start(learner);
  await cluster.run(3000);
  const { cluster: known } = member.state;
  const voters = known.votingMembers().map((voter, at) => (at === 0 ? voter : { ...voter, name: "" }));
  const nameless = t.mock.method(known, "votingMembers", () => voters);
  const promote = () => cluster.await(service.promoteMember(id, undefined), 1000, "an answer");
  await assert.rejects(promote(), { kind: "MemberNotEnoughStarted" });
  nameless.mock.restore();
  await promote();
});
