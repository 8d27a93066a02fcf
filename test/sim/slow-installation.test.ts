/** A follower that takes long to open the database of a snapshot, while others go on writing. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { databaseFileName } from "../../src/codec/snap/snapshot-file.ts";
import { checkSame, fallBehind, laggingFollower } from "./lagging-follower.ts";
import { put } from "./serving-cluster.ts";

const INSTALLATION_MS = 8000;

async function installingFollower(seed: number, stallMs = INSTALLATION_MS): ReturnType<typeof laggingFollower> {
  const { cluster, leader, follower } = await laggingFollower(seed, { catchupBytes: 200_000 });
  follower.disk.inject({ operations: ["read"], path: "snap/db", stallMs });
  while (follower.running!.member.metrics.snapshotApplyInProgress === 0) await cluster.run(1);
  return { cluster, leader, follower };
}

test("it takes the entries behind the snapshot meanwhile, and needs no second one", async (t) => {
  const { cluster, leader, follower } = await installingFollower(1);
  const { mock } = t.mock.method(leader.running!.member.peers, "sendSnapshot");
  for (let ms = 0; ms < INSTALLATION_MS; ms += 100) {
    await put(cluster, leader, "key", `${ms}`);
    await cluster.run(100);
  }
  await checkSame(cluster, leader, follower);
  assert.equal(mock.callCount(), 0);
});

test("it counts for the quorum meanwhile, and what it has confirmed outlasts a power loss", async () => {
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

test("of the snapshots that come meanwhile it keeps and installs the newest only", async (t) => {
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

test("entries that a second snapshot has replaced leave their room to those behind it", async (t) => {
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
