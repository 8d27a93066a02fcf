/** Leases on members whose processes are paused: time in which the leader did not run does not count. */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, grant } from "./serving-cluster.ts";

const LEASE = 77n;
const TTL_SECONDS = 3;
const hasLease = ({ running }: SimulatedNode): boolean => running!.member.state.lessor.has(LEASE);

for (const { name, members, paused } of [
  { name: "a lone member", members: 1, paused: 1 },
  { name: "a leader and one follower, so that no other is elected", members: 3, paused: 2 },
  { name: "all three members", members: 3, paused: 3 },
])
  test(`a lease outlives a pause of ${name}, and then expires after the rest of its time`, async () => {
    for (let seed = 1; seed <= 3; seed++) {
      const { cluster, leader } = await clusterOf(members, seed);
      const nodes = [leader, ...cluster.nodes.filter((node) => node !== leader)].slice(0, paused);
      const pause = async (): Promise<void> => {
        for (const node of nodes) node.process.stop();
        await cluster.run(15_000);
        for (const node of nodes) node.process.continue();
      };
      await grant(cluster, leader, LEASE, TTL_SECONDS);
      await cluster.run(1000);
      await pause();
      // The renewal is read only after the timers have run.
      await cluster.run(700);
      assert.equal(cluster.leader, leader);
      const { leases } = leader.running!;
      assert.equal(await cluster.await(leases.renew(LEASE, undefined), 1000, "a renewal"), TTL_SECONDS);
      assert.match(cluster.log.text(10_000), /the member did not run .*"paused":"1[45]/);

      await pause();
      const { ttl } = await cluster.await(leases.timeToLive({ id: LEASE, keys: false }), 1000, "the TTL");
      assert.equal(ttl, 2);
      assert.ok(await cluster.runUntil(() => !hasLease(leader), 4000), "the lease expires");
    }
  });

for (const { stallMs, withinMs } of [
  { stallMs: 400, withinMs: 4500 },
  { stallMs: 2000, withinMs: 15_000 },
])
  test(`a lease expires on a member that runs for 100 ms between stalls of ${stallMs} ms`, async () => {
    const { cluster, leader } = await clusterOf(1, 1);
    await grant(cluster, leader, LEASE, TTL_SECONDS);
    for (let ms = 0; ms < withinMs; ms += stallMs + 100) {
      leader.process.stop();
      await cluster.run(stallMs);
      leader.process.continue();
      await cluster.run(100);
    }
    assert.equal(hasLease(leader), false);
  });
