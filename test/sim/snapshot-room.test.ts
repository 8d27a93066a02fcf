/** A follower that needs the leader's database, on a disk with little free space. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { segmentFileName } from "../../src/etcd/disk/wal/format/file-name.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { checkSame, fallBehind, laggingFollower, SNAPSHOTS } from "./lagging-follower.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, put, settled } from "./serving-cluster.ts";

const databaseBytes = ({ running }: SimulatedNode): number => running!.member.state.backend.sizeBytes;

function leaveRoom(cluster: SimulatedCluster, node: SimulatedNode, bytes: number): void {
  cluster.blameDisk(node);
  node.disk.capacityBytes = node.disk.usedBytes + bytes;
}

test("a follower without space for a snapshot file waits for space, and can be stopped meanwhile", async () => {
  for (const stops of [false, true]) {
    const { cluster, leader, follower } = await laggingFollower(1);
    cluster.blameDisk(follower);
    follower.disk.inject({ operations: ["write"], path: ".snap.tmp", times: 1000, code: "ENOSPC" });
    await cluster.run(3000);
    assert.equal(follower.end, undefined, "it goes on");
    if (stops) await cluster.await(cluster.stop(follower), 5000, "the stop");
    follower.disk.clearFaults();
    if (stops) cluster.start(follower);
    await checkSame(cluster, leader, follower);
  }
});

test("a leader backs off while a follower has no space for the database, and retries soon enough once it has", async () => {
  const { cluster, leader, follower } = await laggingFollower(1);
  leaveRoom(cluster, follower, 8192);
  await cluster.run(60_000);
  const attempts = cluster.log.lines.filter(({ message }) => message === "sending merged snapshot").length;
  assert.ok(attempts >= 5 && attempts <= 12, `${attempts} attempts in a minute`);
  follower.disk.capacityBytes = 1e12;
  await checkSame(cluster, leader, follower);
});

for (const maxWals of [10, 0]) {
  test(`old WAL segments are removed to make space for the database, unless all must be kept (--max-wals ${maxWals})`, async () => {
    const { cluster, leader } = await clusterOf(3, 1, { ...SNAPSHOTS, maxWals });
    const follower = cluster.nodes.find((node) => node !== leader)!;
    for (let i = 0; i < 100; i++) await put(cluster, leader, "key", "v".repeat(12_000));
    await cluster.run(1000);
    await fallBehind(cluster, leader, follower, async () => leaveRoom(cluster, follower, databaseBytes(leader) - 8192));
    if (maxWals > 0) return checkSame(cluster, leader, follower);
    await cluster.run(10_000);
    assert.ok(follower.running!.member.appliedIndex < leader.running!.member.appliedIndex);
    const names = await cluster.await(follower.disk.list("data/member/wal"), 1000, "the list");
    assert.ok(names.includes(segmentFileName(0, 0)));
  });
}

test("a deposed leader's database that Raft ignored is removed to make space for the next leader's", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { ...SNAPSHOTS, maxWals: 0 });
  const [follower, next] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
  await put(cluster, leader, "large", "v".repeat(200_000));
  await settled(cluster);
  await cluster.run(1000);
  await fallBehind(cluster, leader, follower, async () => leaveRoom(cluster, follower, 1.5 * databaseBytes(leader)));
  follower.disk.inject({ operations: ["datasync"], path: "snap/tmp", stallMs: 3000 });
  await cluster.run(1000);
  leader.running!.member.transferLeader(next.running!.member.memberId);
  assert.ok(await cluster.runUntil(() => next.running!.member.isLeader, 1000));
  await checkSame(cluster, next, follower);
});
