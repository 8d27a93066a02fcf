/** What happens to leases and to writes in flight when a leader is killed, silent, or only looks dead (ADR 0070). */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, grant, put, requestPut, settled } from "./serving-cluster.ts";

const SEEDS = [1, 2, 3, 4, 5, 6];
const LEASE = 77n;
const TTL_SECONDS = 3;

const othersOf = (cluster: SimulatedCluster, leader: SimulatedNode) => cluster.nodes.filter((node) => node !== leader);
const leads = (node: SimulatedNode) => node.running!.member.isLeader;
const revisionOf = (node: SimulatedNode) => node.running!.member.state.store.revision;

async function calmCluster(members: number, seed: number, config = {}) {
  const { cluster, leader } = await clusterOf(members, seed, { heartbeatIntervalMs: 100, ...config }, { busy: false });
  Object.assign(cluster.network.weather, { loss: 0, reorder: false });
  await cluster.run(500);
  await settled(cluster);
  return { cluster, leader, others: othersOf(cluster, leader) };
}

/** Disables the leadership transfer after a cut link, which etcd does not have. */
function keepLeadership({ running }: SimulatedNode): void {
  running!.member.transferLeader = () => undefined;
}

for (const members of [3, 5])
  test(`writes on their way to a killed leader of ${members} members are applied once, within 300 ms`, async () => {
    for (const seed of SEEDS) {
      const { cluster, leader, others } = await calmCluster(members, seed);
      const before = revisionOf(leader);
      const writes = [];
      // The leader dies with some of these writes unread, some in its own log only, and some replicated.
      for (let i = 0; i < 8; i++) {
        writes.push(...others.map((node) => requestPut(node, `${node.name}/${i}`)));
        await cluster.run(1);
      }
      cluster.crash(leader, false);
      await cluster.await(Promise.all(writes), 300, "the writes");
      await cluster.run(2000);
      for (const node of others) assert.equal(revisionOf(node), before + writes.length);
    }
  });

test("the member with the longer log wins at once, whichever member's turn comes first", async () => {
  for (const seed of SEEDS) {
    const { cluster, leader, others } = await calmCluster(3, seed);
    const [behind, ahead] = seed % 2 === 0 ? others : others.toReversed();
    cluster.network.block(leader.name, behind!.name);
    await put(cluster, leader, "a", "1");
    cluster.crash(leader, false);
    cluster.network.healAll();
    assert.ok(await cluster.runUntil(() => leads(ahead!), 300));
  }
});

test("a silent leader gets the whole election timeout, and the writes sent to it are then applied once", async () => {
  for (const seed of SEEDS) {
    const { cluster, leader, others } = await calmCluster(3, seed);
    const before = revisionOf(leader);
    cluster.network.isolate(leader);
    const writes = others.map((node) => requestPut(node, node.name));
    assert.equal(await cluster.runUntil(() => others.some(leads), 750), false);
    await cluster.await(Promise.all(writes), 3000, "the writes");
    assert.equal(revisionOf(cluster.leader!), before + 2);
  }
});

test("a paused leader does not forward the original of a write that was proposed again", async () => {
  for (const seed of SEEDS) {
    const { cluster, leader, others } = await calmCluster(3, seed);
    const before = revisionOf(leader);
    leader.process.stop();
    await cluster.await(Promise.all(others.map((node) => requestPut(node, node.name))), 4000, "the writes");
    leader.process.continue();
    await cluster.run(3000);
    for (const node of cluster.nodes) assert.equal(revisionOf(node), before + 2);
  }
});

test("a deposed leader proposes the writes again that only its own log had", async () => {
  const { cluster, leader, others } = await calmCluster(3, 1);
  const before = revisionOf(leader);
  cluster.network.isolate(leader);
  const write = requestPut(leader, "a");
  assert.ok(await cluster.runUntil(() => others.some(leads), 4000));
  cluster.network.rejoin(leader);
  await cluster.await(write, 1000, "the write");
  await cluster.run(1000);
  for (const node of cluster.nodes) assert.equal(revisionOf(node), before + 1);
});

test("a write that a snapshot may contain is not proposed again, and fails at once", async () => {
  const { cluster, leader, others } = await calmCluster(3, 1);
  const [lagging, next] = others as [SimulatedNode, SimulatedNode];
  const before = revisionOf(leader);
  for (const { name } of [leader, next]) cluster.network.block(name, lagging.name);
  const write = requestPut(lagging, "a").catch((error: Error) => error.message);
  assert.ok(await cluster.runUntil(() => revisionOf(leader) === before + 1, 500));
  leader.running!.member.transferLeader(next.running!.member.memberId);
  assert.ok(await cluster.runUntil(() => leads(next), 500));
  const flood = Array.from({ length: 600 }, (_, i) => requestPut(next, `b${i % 3}`, 2000));
  await cluster.await(Promise.all(flood), 3000, "the other writes");
  await cluster.run(500);
  cluster.network.healAll();
  assert.match(String(await cluster.await(write, 2500, "the write")), /possibly due to previous leader failure/);
  assert.match(cluster.log.text(10_000), /applied snapshot/);
  await cluster.run(1000);
  for (const node of cluster.nodes) assert.equal(revisionOf(node), before + 601);
});

test("one follower that is refused does not depose a leader that the other can reach", async () => {
  for (const preVote of [true, false]) {
    const { cluster, leader, others } = await calmCluster(3, 1, { preVote });
    cluster.network.reject(leader.name, others[0]!.name);
    await cluster.run(400);
    cluster.network.healAll();
    await cluster.run(3000);
    assert.equal(cluster.leader, leader);
    assert.equal(others[0]!.running!.member.leader, leader.running!.member.memberId);
  }
});

test("a follower that saw the refusal does not help to elect one that would extend leases by less", async () => {
  const { cluster, leader, others } = await calmCluster(3, 1);
  const [cutOff, refused] = others as [SimulatedNode, SimulatedNode];
  const hasNoLeader = (node: SimulatedNode) => node.running!.member.leader === 0n;
  keepLeadership(leader);
  cluster.network.block(leader.name, cutOff.name);
  assert.ok(await cluster.runUntil(() => hasNoLeader(cutOff), 3000));
  cluster.network.block(refused.name, cutOff.name);
  cluster.network.reject(leader.name, refused.name);
  assert.ok(await cluster.runUntil(() => hasNoLeader(refused), 200));
  const granted = () => cluster.log.text(10_000).split("cast MsgPreVote").length;
  const before = granted();
  cutOff.running!.member.raft.driver.campaign();
  await cluster.run(50);
  assert.equal(granted(), before);
  await cluster.run(1000);
  cutOff.running!.member.raft.driver.campaign();
  await cluster.run(50);
  assert.ok(granted() > before);
});

for (const { name, gapMs, first } of [
  { name: "both links at once", gapMs: 0, first: "reject" },
  { name: "one link after the other", gapMs: 400, first: "reject" },
  { name: "one link, when the other has long been silent", gapMs: 1500, first: "silence" },
])
  test(`no lease ends early that a running leader renews while a firewall refuses ${name}`, async () => {
    for (const seed of SEEDS) {
      const { cluster, leader, others } = await calmCluster(3, seed);
      const { network, world } = cluster;
      keepLeadership(leader);
      await grant(cluster, leader, LEASE, TTL_SECONDS);
      await cluster.run(170 * seed);
      if (first === "reject") network.reject(leader.name, others[0]!.name);
      else network.block(leader.name, others[0]!.name);
      await cluster.run(gapMs);
      network.reject(leader.name, others[1]!.name);
      let renewedMs = 0;
      while (leads(leader) || renewedMs === 0) {
        const sentMs = world.now();
        leader.running!.leases.renew(LEASE, undefined).then(
          () => (renewedMs = sentMs),
          () => undefined,
        );
        await cluster.run(20);
        assert.ok(world.now() < 60_000, "the leader renews the lease");
      }
      const isGone = () => others.some(({ running }) => !running!.member.state.lessor.has(LEASE));
      assert.ok(await cluster.runUntil(isGone, 15_000));
      assert.ok(world.now() >= renewedMs + TTL_SECONDS * 980, `seed ${seed}: ${world.now() - renewedMs} ms`);
    }
  });
