/** Lease requests to which the leader cannot respond immediately. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AlarmAction,
  AlarmType,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
  LeaseRevokeRequest,
} from "../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { createMember } from "../../src/etcd/state/membership/member.ts";
import { FakeCall } from "../support/fake-call.ts";
import { clusterOf, grant } from "./serving-cluster.ts";

test("a leader that is cut off does not deny a lease that its successor has granted", async () => {
  const { cluster, leader } = await clusterOf(3, 2, {}, { busy: false });
  const { member, leases } = leader.running!;
  await cluster.run(3000);
  cluster.network.isolate(leader);
  const successor = () => cluster.nodes.find((node) => node !== leader && node.running!.member.isLeader);
  assert.ok(await cluster.runUntil(() => successor() !== undefined, 5000));
  await grant(cluster, successor()!, 77n, 60);
  assert.ok(member.isLeader, "it does not know better yet");
  const time = leases.leaseTimeToLive({ id: 77n, keys: false }, undefined).then(({ grantedTTL }) => grantedTTL);
  const answers = Promise.allSettled([leases.renew(77n, undefined), time]);
  await cluster.run(100);
  cluster.network.rejoin(leader);
  const granted = { status: "fulfilled", value: 60 };
  assert.deepEqual(await cluster.await(answers, 5000, "the answers"), [granted, granted]);
});

test("while an expired lease cannot be revoked, only renewals from connected clients keep waiting", async () => {
  const { cluster, leader } = await clusterOf(3, 1, {}, { busy: false });
  const { member, maintenance } = leader.running!;
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const alarm = (action: AlarmAction): Promise<unknown> =>
    cluster.await(maintenance.alarm({ action, memberID: 0n, alarm: AlarmType.CORRUPT }, undefined), 1000, "the alarm");
  await grant(cluster, leader, 77n, 3);
  await alarm(AlarmAction.ACTIVATE);
  await cluster.run(5000);
  const [staying, ...leaving] = [leader, leader, leader, follower].map(({ running }) => {
    const call = new FakeCall();
    const method = running!.methods.get("/etcdserverpb.Lease/LeaseKeepAlive")!;
    assert.ok(method.kind === "stream");
    method.open(call);
    call.onMessage!(LeaseKeepAliveRequest.encode({ id: 77n }));
    return call;
  });
  await cluster.run(100);
  for (const call of leaving) call.cancel();
  await cluster.run(20_000);
  assert.equal([...member.state.lessor.lookup(77n)!.waiters!].length, 1);
  await alarm(AlarmAction.DEACTIVATE);
  assert.ok(await cluster.runUntil(() => staying!.sent.length > 0, 5000));
  assert.equal(LeaseKeepAliveResponse.decode(staying!.sent[0]!).ttl, 0);
});

test("a leader with a slow disk does not renew a lease whose revocation two followers committed, and other renewals do not wait", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { strictReconfigCheck: false }, { busy: false });
  const follower = cluster.nodes.find((node) => node !== leader)!;
  for (const id of [77n, 78n]) await grant(cluster, leader, id, 60);
  await cluster.run(100);
  leader.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 400 });
  cluster.blameDisk(leader);
  // What follows a membership change is applied only once the leader's own WAL has that change.
  const learner = createMember({ id: 4n, peerURLs: ["http://n4:2380"], isLearner: true });
  await cluster.await(follower.running!.cluster.addMember(learner), 100, "the addition");
  const revocation = LeaseRevokeRequest.encode({ id: 77n });
  await cluster.await(follower.running!.member.proposer.request(RequestField.LeaseRevoke, revocation), 200, "the end");
  const renewals = (id: bigint): FakeCall[] =>
    [leader, follower].map(({ running }) => {
      const call = new FakeCall();
      const method = running!.methods.get("/etcdserverpb.Lease/LeaseKeepAlive")!;
      assert.ok(method.kind === "stream");
      method.open(call);
      call.onMessage!(LeaseKeepAliveRequest.encode({ id }));
      return call;
    });
  const ttlsOf = (calls: FakeCall[]): number[] =>
    calls.flatMap(({ sent }) => sent.map((bytes) => LeaseKeepAliveResponse.decode(bytes).ttl));
  const [revoked, living] = [renewals(77n), renewals(78n)];
  await cluster.run(100);
  assert.ok(leader.running!.member.state.lessor.has(77n), "the leader has not written it yet");
  assert.deepEqual(ttlsOf(living), [60, 60]);
  await cluster.run(1000);
  assert.deepEqual(ttlsOf(revoked), [0, 0]);
});

test("a leader that has not yet taken over the leases neither reports their TTL nor responds to a batch of renewals", async () => {
  const { cluster, leader } = await clusterOf(1, 1, {}, { busy: false });
  const { leases, member } = leader.running!;
  await grant(cluster, leader, 77n, 60);
  member.state.lessor.demote();
  await assert.rejects(leases.renewBatch([77n]), { kind: "NotPrimaryLessor" });
  const time = leases.timeToLive({ id: 77n, keys: false });
  await cluster.run(200);
  member.state.lessor.promote(0, member.clock.now(), 100);
  const { ttl } = await cluster.await(time, 1000, "the time");
  assert.ok(ttl <= 60, `${ttl} s`);
});
