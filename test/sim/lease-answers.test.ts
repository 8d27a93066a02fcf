/** Questions about a lease that the leader cannot answer at once. */
import assert from "node:assert/strict";
import { test } from "node:test";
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
