/** Leases while the leader changes or stalls: none expires early, and a former leader renews none. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { etcdError } from "../../src/base/errors/etcd-error.ts";
import { LeaseGrantRequest, LeaseRevokeRequest, PutRequest } from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { FakeCall } from "../support/fake-call.ts";
import { AuthWorld } from "./auth-clients.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { SimulatedRequests } from "./peer-requests.ts";
import { clusterOf, grant, grantAgainBeforeNextProposal, settled } from "./serving-cluster.ts";

/** The response to a renewal at this member within 100 ms: on a stream, alone or in a batch. */
async function renewedAtOnce(cluster: SimulatedCluster, { running }: SimulatedNode): Promise<number | undefined> {
  let renewed: number | undefined;
  const { leases } = running!;
  leases.leaseRenew(77n, undefined, new FakeCall(), (ttlSeconds, error) => {
    if (error === undefined) renewed = ttlSeconds;
  });
  Promise.any([leases.renew(77n, undefined), leases.renewBatch([77n]).then(([ttlSeconds]) => ttlSeconds)]).then(
    (ttlSeconds) => {
      renewed = ttlSeconds;
    },
    () => undefined,
  );
  await cluster.run(100);
  return renewed;
}

test("a leader that was paused renews no lease until it has confirmed its leadership", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    const { member, leases } = leader.running!;
    await grant(cluster, leader, 77n, 60);
    leader.process.stop();
    // The other members' messages do not reach the leader in time.
    for (const other of cluster.nodes) if (other !== leader) cluster.network.block(other.name, leader.name);
    assert.ok(await cluster.runUntil(() => cluster.leader !== leader, 10_000), "another one leads");
    leader.process.continue();
    await cluster.run(60);
    assert.ok(member.isLeader, "it does not know better yet");
    assert.equal(await renewedAtOnce(cluster, leader), undefined);
    // Once the others are reachable, it learns the new leader and forwards the renewal there.
    cluster.network.healAll();
    assert.ok(await cluster.runUntil(() => !member.isLeader && member.leader !== 0n, 10_000));
    assert.equal(await cluster.await(leases.renew(77n, undefined), 5000, "a renewal"), 60);
  }
});

test("a leader that was paused renews no lease if confirming its leadership fails", async (t) => {
  const { cluster, leader } = await clusterOf(3, 1);
  const { member } = leader.running!;
  await grant(cluster, leader, 77n, 60);
  cluster.network.isolate(leader);
  leader.process.stop();
  assert.ok(await cluster.runUntil(() => cluster.leader !== leader, 10_000), "another one leads");
  t.mock.method(member, "linearizableRead", () => Promise.reject(etcdError("Timeout")));
  leader.process.continue();
  assert.equal(await renewedAtOnce(cluster, leader), undefined);
  assert.ok(member.isLeader, "it does not know better yet");
});

test("a partitioned leader renews no lease during a leadership transfer, which delays its stepping down", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const { member } = leader.running!;
  await grant(cluster, leader, 77n, 60);
  cluster.network.isolate(leader);
  const others = cluster.nodes.filter((node) => node !== leader);
  for (let i = 0; i < 10; i++) {
    member.transferLeader(others[i % 2]!.running!.member.memberId);
    await cluster.run(300);
  }
  assert.ok(
    member.isLeader && others.some(({ running }) => running!.member.isLeader),
    "two hold themselves for the leader",
  );
  assert.equal(await renewedAtOnce(cluster, leader), undefined);
});

test("a partitioned leader that is starved of CPU renews no lease while its slow ticks delay its stepping down", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    const { member } = leader.running!;
    await grant(cluster, leader, 77n, 60);
    cluster.network.isolate(leader);
    while (cluster.leader === leader) {
      leader.process.stop();
      await cluster.run(120);
      leader.process.continue();
      await cluster.run(2);
    }
    assert.ok(member.isLeader, "two hold themselves for the leader");
    assert.equal(await renewedAtOnce(cluster, leader), undefined);
  }
});

test("leases are renewed while the leadership is handed over", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    const { member, leases } = leader.running!;
    await grant(cluster, leader, 77n, 60);
    const [deaf, successor] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
    cluster.network.block(leader.name, deaf.name);
    member.transferLeader(deaf.running!.member.memberId);
    await cluster.run(150);
    assert.equal(await renewedAtOnce(cluster, leader), 60, `seed ${seed}`);
    assert.ok(member.node.isTransferring);

    // Nobody confirms the leader any more, so the next renewal outlasts its term.
    cluster.network.healAll();
    for (const { name } of [deaf, successor]) cluster.network.block(name, leader.name);
    await cluster.run(150);
    const renewal = leases.renew(77n, undefined);
    member.transferLeader(successor.running!.member.memberId);
    assert.ok(await cluster.runUntil(() => successor.running!.member.isLeader, 500));
    assert.equal(await Promise.race([renewal, Promise.resolve("waiting")]), "waiting", `seed ${seed}`);
    cluster.network.healAll();
    assert.equal(await cluster.await(renewal, 2000, `a renewal, seed ${seed}`), 60);
    assert.ok(!member.isLeader);
  }
});

test("a lease that is renewed through a follower survives a frozen leader", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    await grant(cluster, leader, 77n, 5);
    leader.process.stop();
    const { leases } = cluster.nodes.find((node) => node !== leader)!.running!;
    assert.equal(await cluster.await(leases.renew(77n, undefined), 4000, `a renewal, seed ${seed}`), 5);
  }
});

test("a configuration change that Raft ignores does not extend the leases (in etcd it does)", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const { member, cluster: service } = leader.running!;
  await grant(cluster, leader, 77n, 60);
  const expiryMs = (): number | undefined => member.state.lessor.lookup(77n)?.expiryMs;
  const before = expiryMs();
  // Raft accepts one change at a time. All but the first of these become empty entries, like a new leader's first
  // entry.
  for (const { id, peerURLs } of service.members()) service.updateMember(id, peerURLs).catch(() => undefined);
  await cluster.run(1000);
  assert.ok(cluster.log.text(1000).includes("ignoring conf change"));
  assert.equal(expiryMs(), before);
});

test("a revocation that a leader failed to propose in its term does not end a lease that its successor renewed", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    const { member } = leader.running!;
    await grant(cluster, leader, 77n, 3);
    const others = cluster.nodes.filter((node) => node !== leader);
    for (const { name } of others) {
      cluster.network.block(name, leader.name);
      cluster.network.block(leader.name, name);
    }
    // During a leadership transfer the leader proposes nothing, and each new attempt keeps it in that state in the same
    // term.
    for (let i = 0; i < 38; i++) {
      member.transferLeader(others[i % 2]!.running!.member.memberId);
      await cluster.run(100);
    }
    assert.ok(member.isLeader);
    const successor = others.find(({ running }) => running!.member.isLeader)!.running!;
    assert.equal(await cluster.await(successor.leases.renew(77n, undefined), 100, "a renewal"), 3);
    cluster.network.healAll();
    await cluster.run(1500);
    assert.ok(!member.isLeader);
    assert.ok(successor.member.state.lessor.has(77n), `seed ${seed}`);
  }
});

test("a leader with a slow disk renews a lease whose grant two followers committed", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader } = await clusterOf(3, seed);
    leader.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 400 });
    cluster.blameDisk(leader);
    const { member, leases } = cluster.nodes.find((node) => node !== leader)!.running!;
    const request = LeaseGrantRequest.encode({ id: 77n, ttl: 60 });
    await cluster.await(member.proposer.request(RequestField.LeaseGrant, request), 300, "a grant");
    const { stored, node } = leader.running!.member;
    assert.ok(stored.storage.lastIndex() < node.lastIndex, "the leader has not written it yet");
    assert.equal(await cluster.await(leases.renew(77n, undefined), 2000, "a renewal"), 60);
  }
});

for (const [revoker, grantAfterMs] of [
  ["its owner", 4500],
  ["its expiry", 6000],
] as const) {
  test(`a lease that ${revoker} revoked survives if it is granted again while the disks stall`, async () => {
    const { cluster, leader } = await clusterOf(3, 1);
    const { proposer, state } = leader.running!.member;
    await grant(cluster, leader, 77n, 5);
    await cluster.run(4500);
    for (const node of cluster.nodes) {
      node.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 5000 });
      cluster.blameDisk(node);
    }
    await cluster.run(grantAfterMs - 4500);
    const revocation = LeaseRevokeRequest.encode({ id: 77n });
    const revoked = revoker === "its owner" ? proposer.request(RequestField.LeaseRevoke, revocation) : undefined;
    const granted = proposer.request(RequestField.LeaseGrant, LeaseGrantRequest.encode({ id: 77n, ttl: 60 }));
    await cluster.await(Promise.all([revoked, granted]), 7000, "the second grant");
    await cluster.run(5000);
    assert.equal(state.lessor.lookup(77n)?.ttlSeconds, 60);
  });
}

for (const way of ["the leader", "a follower"]) {
  test(`a lease survives if it is granted again through ${way} in the event-loop iteration that proposes its expiry`, async (t) => {
    const { cluster, leader } = await clusterOf(3, 1);
    const { state } = leader.running!.member;
    await grant(cluster, leader, 77n, 5);
    grantAgainBeforeNextProposal(t, leader, 77n, way);
    await cluster.run(10_000);
    assert.equal(state.lessor.lookup(77n)?.ttlSeconds, 60);
  });
}

test("a lease expires even while other clients keep failing to revoke it and to reuse its ID", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const { metrics, proposer } = leader.running!.member;
  await grant(cluster, leader, 77n, 5);
  const key = PutRequest.encode({ key: Uint8Array.of(1), lease: 77n });
  await cluster.await(proposer.request(RequestField.Put, key), 1000, "a put");
  await cluster.await(new AuthWorld(cluster, cluster.random.fork()).setUp(), 4000, "the users");
  for (const node of cluster.nodes) {
    node.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 200, times: 1000 });
    cluster.blameDisk(node);
  }
  const request = LeaseGrantRequest.encode({ id: 77n, ttl: 60 });
  for (let ms = 0; ms < 10_000; ms += 50) {
    proposer.propose(RequestField.LeaseRevoke, LeaseRevokeRequest.encode({ id: 77n }), undefined, {
      settle: () => undefined,
    });
    proposer.propose(RequestField.LeaseGrant, request, undefined, { settle: () => undefined });
    await cluster.run(50);
  }
  assert.equal(metrics.leasesExpired, 1);
});

test("a follower keeps a hundred leases alive with one request at a time, and learns of one that is gone", async (t) => {
  const { cluster, leader } = await clusterOf(3, 1);
  const { leases } = cluster.nodes.find((node) => node !== leader)!.running!;
  const ids = Array.from({ length: 100 }, (_, i) => BigInt(i + 1));
  for (const id of ids) await grant(cluster, leader, id, 10);
  const batches = t.mock.method(leader.running!.leases, "renewBatch").mock;
  const singles = t.mock.method(leader.running!.leases, "renewForPeer").mock;
  for (let round = 1; round <= 5; round++) {
    const gone = assert.rejects(leases.renew(999n, undefined), { kind: "LeaseNotFound" });
    const renewals = Promise.all(ids.map((id) => leases.renew(id, undefined)));
    const [ttls] = await cluster.await(Promise.all([renewals, gone]), 1000, "the renewals");
    assert.deepEqual([new Set(ttls), batches.callCount(), singles.callCount()], [new Set([10]), round, round]);
    await cluster.run(5000);
  }
});

test("renewals that queue up for a frozen leader go only to the next leader, and free their queue slots", async (t) => {
  // On a busy machine, each clock read may take milliseconds.
  const { cluster, leader } = await clusterOf(3, 1, {}, { busy: false });
  const { leases } = cluster.nodes.find((node) => node !== leader)!.running!;
  await grant(cluster, leader, 77n, 60);
  const { mock } = t.mock.method(SimulatedRequests.prototype, "renewLeases");
  const sentToOld = (): number =>
    mock.calls.filter((call) => call.arguments[0].join() === leader.peerUrls.join()).length;
  leader.process.stop();
  const renewals = Promise.all(Array.from({ length: 10_000 }, () => leases.renew(77n, undefined)));
  assert.equal(leases.hasRenewalCapacity(), false);
  await cluster.await(renewals, 5000, "the renewals");
  const sent = sentToOld();
  await cluster.run(10_000);
  assert.deepEqual([leases.hasRenewalCapacity(), sentToOld()], [true, sent]);
});

test("a new leader does not deny a lease whose grant it has yet to apply", async () => {
  const { cluster, leader } = await clusterOf(3, 1, {}, { busy: false });
  const others = cluster.nodes.filter((node) => node !== leader);
  for (const node of others) {
    node.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 200, times: 1000 });
    cluster.blameDisk(node);
  }
  const granted = leader.running!.leases.leaseGrant({ id: 77n, ttl: 60 }, undefined, { span: undefined });
  await cluster.run(100);
  // The others have the entry, and never hear from this leader that it is committed.
  for (const { name } of others) cluster.network.block(leader.name, name);
  await cluster.await(granted, 1000, "the grant");
  leader.process.kill();
  const times = others.map(({ running }) => running!.leases.leaseTimeToLive({ id: 77n, keys: false }, undefined));
  for (const { grantedTTL } of await cluster.await(Promise.all(times), 7000, "the times")) assert.equal(grantedTTL, 60);
});

test("a new leader that is still applying an earlier term does not renew a lease that expired in it", async (t) => {
  const { cluster, leader } = await clusterOf(3, 1, {}, { busy: false });
  const [second, third] = cluster.nodes.filter((node) => node !== leader).map(({ running }) => running!);
  const { member, leases } = third!;
  await grant(cluster, leader, 77n, 3);
  await settled(cluster);
  let lastIndex = member.appliedIndex;
  t.mock.getter(member.state.backend, "isBehind", () => member.appliedIndex >= lastIndex);
  leader.running!.member.transferLeader(second!.member.memberId);
  assert.ok(await cluster.runUntil(() => second!.member.metrics.leasesExpired === 1, 10_000));
  second!.member.transferLeader(member.memberId);
  assert.ok(await cluster.runUntil(() => member.isLeader, 1000));
  // Lets the member apply the second leader's first entry, after which it lags again.
  lastIndex++;
  await cluster.run(100);
  assert.ok(member.appliedIndex >= lastIndex && member.state.lessor.has(77n));
  const refused = assert.rejects(leases.renew(77n, undefined), { kind: "LeaseNotFound" });
  await cluster.run(100);
  t.mock.restoreAll();
  await cluster.await(refused, 1000, "the renewal");
});
