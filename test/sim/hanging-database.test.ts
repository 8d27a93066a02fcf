/** Members whose database is on a stalled disk, while their WAL is written to another (--wal-dir, ADR 0032). */
import assert from "node:assert/strict";
import { test } from "node:test";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, put } from "./serving-cluster.ts";

const HOUR_MS = 3_600_000;

function slowDown(cluster: SimulatedCluster, node: SimulatedNode, stallMs: number): void {
  cluster.blameDisk(node);
  node.disk.inject({ operations: ["datasync"], path: "snap/db", stallMs, times: 1000 });
}

const termOf = ({ running }: SimulatedNode): number => running!.member.header.raftTerm;

test("a leader whose database stalls hands over, even if it is re-elected repeatedly", async () => {
  const { cluster, leader: stuck } = await clusterOf(3, 1);
  slowDown(cluster, stuck, HOUR_MS);
  await put(cluster, stuck, "key", "1");
  for (let round = 0; round < 3; round++) {
    const isReplaced = (): boolean => cluster.leader !== undefined && cluster.leader !== stuck;
    assert.ok(await cluster.runUntil(isReplaced, 10_000), `round ${round}`);
    await cluster.run(70_000);
    const term = termOf(stuck);
    cluster.leader!.running!.member.transferLeader(stuck.running!.member.memberId);
    await cluster.run(200);
    assert.ok(termOf(stuck) > term, "it was elected");
  }
});

test("a follower reports once that its database has stalled", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  slowDown(cluster, cluster.nodes.find((node) => node !== leader)!, HOUR_MS);
  await put(cluster, leader, "key", "1");
  await cluster.run(30_000);
  assert.equal(cluster.log.text(1000).split("a write of the database has not ended").length - 1, 1);
});

test("a leader whose commits are slow but progressing stays leader", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const term = termOf(leader);
  slowDown(cluster, leader, 5000);
  await put(cluster, leader, "key", "1");
  await cluster.run(20_000);
  assert.deepEqual([cluster.leader?.name, termOf(leader)], [leader.name, term]);
});

test("members whose databases stall together do not pass the leadership around forever", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  for (const node of cluster.nodes) slowDown(cluster, node, HOUR_MS);
  await put(cluster, leader, "key", "1");
  await cluster.run(20_000);
  const term = termOf(leader);
  await cluster.run(150_000);
  assert.equal(termOf(leader), term);
});
