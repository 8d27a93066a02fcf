/** A follower that takes long to open the database of a snapshot, while others go on writing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { databaseFileName } from "../../src/etcd/disk/snap/format/snapshot-file.ts";
import { checkSame, fallBehind, laggingFollower, SNAPSHOTS } from "./lagging-follower.ts";
import { clusterOf, put } from "./serving-cluster.ts";

const INSTALLATION_MS = 8000;

async function installingFollower(seed: number, stallMs = INSTALLATION_MS): ReturnType<typeof laggingFollower> {
  const { cluster, leader, follower } = await laggingFollower(seed, { catchupBytes: 200_000 });
  follower.disk.inject({ operations: ["read"], path: "snap/db", stallMs });
  while (follower.running!.member.metrics.snapshotApplyInProgress === 0) await cluster.run(1);
  return { cluster, leader, follower };
}

test("a follower accepts later entries while it installs a snapshot, and needs no second snapshot", async (t) => {
  const { cluster, leader, follower } = await installingFollower(1);
  const { mock } = t.mock.method(leader.running!.member.peers, "sendSnapshot");
  for (let ms = 0; ms < INSTALLATION_MS; ms += 100) {
    await put(cluster, leader, "key", `${ms}`);
    await cluster.run(100);
  }
  await checkSame(cluster, leader, follower);
  assert.equal(mock.callCount(), 0);
});

test("a follower counts for the quorum while it installs a snapshot, and what it acknowledged survives a power loss", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader, follower } = await installingFollower(seed);
    const other = cluster.nodes.find((node) => node !== leader && node !== follower)!;
    cluster.crash(other, true);
    await put(cluster, leader, "key", "on two disks");
    const { revision } = leader.running!.member.state.store;
    assert.equal(follower.running!.member.metrics.snapshotApplyInProgress, 1);
    for (const node of [leader, follower]) cluster.crash(node, true);
    for (const node of [other, follower]) cluster.start(node);
    const hasIt = (): boolean => other.running?.member.state.store.revision === revision;
    assert.ok(await cluster.runUntil(hasIt, 20_000), `seed ${seed}`);
  }
});

test("a follower keeps and installs only the newest of the snapshots that arrive during an installation", async (t) => {
  const { cluster, leader, follower } = await installingFollower(1, 2 * INSTALLATION_MS);
  const { hub, node } = follower.running!.member;
  const { mock } = t.mock.method(hub, "restore");
  for (let i = 0; i < 2; i++) {
    const before = node.pendingSnapshotIndex;
    await cluster.run(600);
    await fallBehind(cluster, leader, follower);
    assert.ok(await cluster.runUntil(() => node.pendingSnapshotIndex > before, 5000));
  }
  await cluster.run(200);
  const names = await cluster.await(follower.disk.list("data/member/snap"), 1000, "the list of files");
  assert.deepEqual(
    names.filter((name) => name.endsWith(".snap.db")),
    [databaseFileName(node.pendingSnapshotIndex)],
  );
  assert.equal(mock.callCount(), 0, "the first one is still being installed");
  await put(cluster, leader, "key", "behind all");
  await checkSame(cluster, leader, follower);
  assert.equal(mock.callCount(), 2);
});

test("entries that a second snapshot replaces free their buffer space for later entries", async (t) => {
  const { cluster, leader, follower } = await installingFollower(1);
  const { mock } = t.mock.method(leader.running!.member.peers, "sendSnapshot");
  await put(cluster, leader, "key", "v".repeat(250_000));
  for (let ms = 0; ms < INSTALLATION_MS; ms += 100) {
    await put(cluster, leader, "key", `${ms}`);
    await cluster.run(100);
  }
  await checkSame(cluster, leader, follower);
  assert.equal(mock.callCount(), 1);
});

test("a second snapshot may arrive while the database that the first one replaces still has pending writes", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { ...SNAPSHOTS, backendBatchBytes: 1000 });
  const follower = cluster.nodes.find((node) => node !== leader)!;
  const { member } = follower.running!;
  const { backend } = member.state;
  await cluster.run(1000);
  cluster.blameDisk(follower);
  // Two commits, with two syncs each.
  follower.disk.inject({ operations: ["datasync"], path: "snap/db", stallMs: INSTALLATION_MS, times: 4 });
  for (const key of ["in the first commit", "in the second", "applied just before the snapshot"]) {
    await put(cluster, leader, key, "v".repeat(1000));
    await cluster.run(1000);
  }
  await fallBehind(cluster, leader, follower);
  follower.disk.inject({ operations: ["read"], path: "snap/db", stallMs: INSTALLATION_MS });
  assert.ok(await cluster.runUntil(() => member.metrics.snapshotApplyInProgress > 0, 2 * INSTALLATION_MS));
  const first = member.node.pendingSnapshotIndex;
  await fallBehind(cluster, leader, follower);
  assert.ok(await cluster.runUntil(() => member.node.pendingSnapshotIndex > first, 5000));
  assert.ok(backend.isBehind && member.state.backend === backend);
  await cluster.run(2 * INSTALLATION_MS);
  assert.equal(follower.running?.member, member);
  await checkSame(cluster, leader, follower);
});

test("a defragmentation requested during an installation runs on the new database", async () => {
  const { cluster, leader, follower } = await installingFollower(1);
  const { member, maintenance } = follower.running!;
  const before = member.state;
  await cluster.await(maintenance.defragment(), 2 * INSTALLATION_MS, "the defragmentation");
  assert.notEqual(member.state, before);
  await checkSame(cluster, leader, follower);
});

test("a defragmentation that the installation interrupts begins again with the new database", async () => {
  const { cluster, leader, follower } = await laggingFollower(1);
  const { member, maintenance } = follower.running!;
  const before = member.state;
  follower.disk.inject({ operations: ["write"], path: "db.tmp", stallMs: 3000 });
  await cluster.await(maintenance.defragment(), 10_000, "the defragmentation");
  assert.notEqual(member.state, before);
  await checkSame(cluster, leader, follower);
});

test("a defragmentation that waits for the installation fails when the member stops", async () => {
  const { cluster, follower } = await installingFollower(1);
  const { maintenance, stop } = follower.running!;
  const refused = assert.rejects(maintenance.defragment(), { kind: "Stopped" });
  await cluster.run(100);
  await cluster.await(Promise.all([refused, stop()]), 2 * INSTALLATION_MS, "the stop");
});
