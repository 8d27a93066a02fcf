/** A member whose own files fill its disk: the operator has nothing else to delete. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { readCompactionMarks } from "../../src/etcd/state/mvcc/compaction-marks.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, compact, put } from "./serving-cluster.ts";

/** The member has several WAL segments after its last snapshot, and old revisions of one key. */
async function fullMember(maxWals: number): Promise<{ cluster: SimulatedCluster; node: SimulatedNode }> {
  const { cluster, leader: node } = await clusterOf(1, 1, { snapshotCount: 10, maxWals });
  for (let i = 0; i < 100; i++) await put(cluster, node, "key", "v".repeat(12_000));
  await cluster.run(1000);
  cluster.blameDisk(node);
  node.disk.capacityBytes = node.disk.usedBytes;
  return { cluster, node };
}

test("a compaction that hits a full disk frees old WAL segments", async () => {
  const { cluster, node } = await fullMember(10);
  const { member } = node.running!;
  await put(cluster, node, "last", "v".repeat(50_000));
  assert.ok(await cluster.runUntil(() => member.state.backend.outOfSpace, 1000));
  await compact(cluster, node, 100);
  assert.ok(await cluster.runUntil(() => readCompactionMarks(member.state.backend).finished === 100, 5000));
});

test("a defragmentation that hits a full disk frees old WAL segments, and the member can restart", async () => {
  const { cluster, node } = await fullMember(10);
  await compact(cluster, node, 100);
  await cluster.run(1000);
  node.disk.capacityBytes = node.disk.usedBytes;
  await cluster.await(node.running!.maintenance.defragment(), 5000, "the defragmentation");
  assert.ok(node.running!.member.state.backend.sizeBytes < 200_000);
  cluster.crash(node, true);
  cluster.start(node);
  assert.ok(await cluster.runUntil(() => node.running?.member.state.store.revision === 101, 5000));
});

test("with --max-wals 0 all segments are kept, and a defragmentation without free space fails", async () => {
  const { cluster, node } = await fullMember(0);
  await assert.rejects(cluster.await(node.running!.maintenance.defragment(), 5000, "the defragmentation"), /no space/);
  assert.match(cluster.log.text(10), /failed to defragment/);
});

test("on a nearly full disk, each new WAL segment triggers a snapshot, which releases the older segments", async () => {
  const { cluster, leader: node } = await clusterOf(1, 1, {
    snapshotCount: 100_000,
    maxWals: 100,
    autoMaintenance: true,
  });
  const write = async (): Promise<boolean> => {
    for (let i = 0; i < 50; i++) await put(cluster, node, "key", "v".repeat(12_000));
    await cluster.run(1000);
    return await cluster.await(node.running!.member.snapshotFiles.freeDiskSpace(), 5000, "the purge");
  };
  assert.equal(await write(), false);
  node.disk.availableBytes = async () => 1000;
  assert.equal(await write(), true);
});
