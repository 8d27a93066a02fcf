/** Questions about a lease that the leader cannot answer at once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import {
  AlarmAction,
  AlarmType,
  LeaseKeepAliveRequest,
  LeaseKeepAliveResponse,
} from "../../src/proto/generated/rpc.ts";
import { FakeCall } from "../support/fake-call.ts";
import { clusterOf, grant } from "./serving-cluster.ts";

test("a leader that is cut off does not deny a lease that its successor has granted", async () => {
  const { cluster, leader } = await clusterOf(3, 1, {}, { busy: false });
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

test("while an expired lease cannot be revoked, only the renewals of clients that are still there wait for that", async () => {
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
