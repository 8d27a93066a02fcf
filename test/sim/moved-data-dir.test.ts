/**
 * Members of a cluster whose data directories are moved away while they run (ADR 0047). With real files:
 * `test/etcd/disk/removed-data-dir.test.ts`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DATA_DIR_CHECK_MS } from "../../src/etcd/member/upkeep/data-dir-watch.ts";
import type { SimulatedCluster } from "./cluster.ts";
import { checkEqual, settle } from "./final-checks.ts";
import { Nemesis } from "./nemesis.ts";
import type { SimulatedNode } from "./node.ts";
import { clusterOf, put, requestPut, settled } from "./serving-cluster.ts";

async function moveAway(cluster: SimulatedCluster, node: SimulatedNode): Promise<void> {
  node.disk.isMovedAway = true;
  await cluster.run(2 * DATA_DIR_CHECK_MS);
}

test("a leader whose files were moved away hands over, and catches up when they are back", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  await moveAway(cluster, leader);
  assert.ok(await cluster.runUntil(() => cluster.leader !== undefined && cluster.leader !== leader, 3000));
  await assert.rejects(requestPut(leader, "refused"), /was removed, moved or replaced/);
  await put(cluster, cluster.leader!, "meanwhile", "1");
  leader.disk.isMovedAway = false;
  await cluster.run(2 * DATA_DIR_CHECK_MS);
  await settled(cluster);
  await put(cluster, leader, "after", "2");
});

test("a follower whose files were moved away does not count towards a majority", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const [misplaced, down] = cluster.nodes.filter((node) => node !== leader);
  await moveAway(cluster, misplaced!);
  cluster.crash(down!, false);
  let isAcknowledged = false;
  const written = requestPut(leader, "key").then(() => void (isAcknowledged = true));
  await cluster.run(3000);
  assert.equal(isAcknowledged, false);
  misplaced!.disk.isMovedAway = false;
  await cluster.await(written, 3000, "the put");
});

test("a member stops though a write waits for its files", async () => {
  const { cluster, leader } = await clusterOf(3, 1);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  await moveAway(cluster, follower);
  await put(cluster, leader, "key", "1");
  await cluster.await(follower.stopInProcess(), 3000, "the stop");
  assert.deepEqual(follower.disk.openPaths("all"), []);
});

test("a defragmentation that ends while the files are away fails, and the member goes on", async () => {
  const { cluster, leader: node } = await clusterOf(1, 1);
  cluster.blameDisk(node);
  node.disk.inject({ operations: ["write"], path: "db.tmp", stallMs: 3 * DATA_DIR_CHECK_MS });
  const refused = assert.rejects(node.running!.maintenance.defragment(), /no such file/);
  await cluster.run(500);
  await moveAway(cluster, node);
  await cluster.await(refused, 5000, "the defragmentation");
  node.disk.isMovedAway = false;
  await cluster.run(2 * DATA_DIR_CHECK_MS);
  await put(cluster, node, "after", "1");
  await cluster.await(node.running!.maintenance.defragment(), 5000, "the next defragmentation");
});

test("a member that cannot sync the rename of its defragmented database stops, however late the error comes, and loses nothing", async () => {
  const { cluster, leader: node } = await clusterOf(1, 1);
  await put(cluster, node, "before", "1");
  cluster.blameDisk(node);
  node.disk.inject({ operations: ["syncDirectory"], path: "snap", code: "ENOENT", stallMs: 3000 });
  node.running!.maintenance.defragment().catch(() => undefined);
  await cluster.run(500);
  await settle(cluster, new Nemesis(cluster, { random: cluster.random.fork(), faults: [], meanMs: 1000 }));
  await checkEqual(cluster);
  assert.equal(node.lives, 2);
});

for (const what of ["its files", "room"]) {
  test(`a member stops though the record of its snapshot waits for ${what}`, async () => {
    const { cluster, leader: node } = await clusterOf(1, 1, { snapshotCount: 10 });
    cluster.blameDisk(node);
    node.disk.inject({ operations: ["syncDirectory"], path: "snap", stallMs: 3 * DATA_DIR_CHECK_MS });
    for (let i = 0; i < 12; i++) await put(cluster, node, "key", `${i}`);
    await cluster.run(500);
    if (what === "its files") node.disk.isMovedAway = true;
    else node.disk.inject({ operations: ["write"], path: ".wal", code: "ENOSPC", times: Number.POSITIVE_INFINITY });
    await cluster.run(5 * DATA_DIR_CHECK_MS);
    await cluster.await(node.stopInProcess(), 3000, "the stop");
    assert.deepEqual(node.disk.openPaths("all"), []);
  });
}
