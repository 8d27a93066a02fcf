/** A member that receives the leader's snapshot while other work is in progress. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { etcdError } from "../../src/base/errors/etcd-error.ts";
import { DowngradeAction, RangeRequest, RangeStreamResponse } from "../../src/base/proto/generated/rpc.ts";
import { newestSnapshotEntry } from "../../src/etcd/disk/wal/newest-snapshot.ts";
import { Bucket } from "../../src/etcd/state/mvcc/backend.ts";
import { readCompactionMarks } from "../../src/etcd/state/mvcc/compaction-marks.ts";
import { FakeCall } from "../support/fake-call.ts";
import { AuthWorld } from "./auth-clients.ts";
import { checkSame, fallBehind, laggingFollower, SNAPSHOTS } from "./lagging-follower.ts";
import type { LogLine, SimulatedNode } from "./node.ts";
import { clusterOf, compact, put } from "./serving-cluster.ts";

test("a follower that loses its power after it has installed a snapshot still has it (etcd issue 10219)", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader, follower } = await laggingFollower(seed);
    const target = leader.running!.member.appliedIndex;
    const { member } = follower.running!;
    assert.ok(await cluster.runUntil(() => member.appliedIndex >= target, 10_000));
    await cluster.run((seed - 1) * 50);
    cluster.crash(follower, true);
    cluster.start(follower);
    await checkSame(cluster, leader, follower);
  }
});

test("a received database replaces the old one once its snapshot is durable in the WAL", async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const { cluster, leader, follower } = await laggingFollower(seed);
    // The follower is killed before it has synced the commit index that makes the snapshot valid. It then loses power
    // just after adopting the database.
    follower.disk.inject({ operations: ["datasync"], path: "/wal/", skip: 1, stallMs: 1e6 });
    await cluster.run(2000);
    cluster.crash(follower, false);
    const { disk } = follower;
    const rename = disk.rename.bind(disk);
    disk.rename = (from, to) => {
      disk.inject({ operations: ["read"], path: "snap/db", stallMs: 1000 });
      return rename(from, to);
    };
    cluster.start(follower);
    await cluster.run(500);
    cluster.crash(follower, true);
    const names = await cluster.await(follower.disk.list("data/member/snap"), 1000, "the files");
    assert.ok(!names.some((name) => name.endsWith(".snap.db")), "it was adopted");
    const known = await cluster.await(
      newestSnapshotEntry(follower.disk, "data/member/wal", { index: 0, term: 0 }),
      1000,
      "the log",
    );
    assert.ok(known.ok && known.snapshot!.index > 60, `seed ${seed}`);
    cluster.start(follower);
    await checkSame(cluster, leader, follower);
  }
});

test("a follower that stopped while it saved a snapshot, and then got the entries from another leader, starts again", async () => {
  const { cluster, leader } = await clusterOf(3, 1, { snapshotCount: 10_000, snapshotCatchupEntries: 2 });
  const [follower, next] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
  Object.assign(next.running!.member.config, { snapshotCatchupEntries: 5000 });
  await fallBehind(cluster, leader, follower, async () => {
    // Several messages, and several segments of the log.
    for (let i = 0; i < 60; i++) await put(cluster, leader, "key", "v".repeat(50_000));
  });
  // The snapshot record reaches the follower's WAL, but the commit index after it does not.
  follower.disk.inject({ operations: ["datasync"], path: ".snap.tmp", stallMs: 1000 });
  assert.ok(await cluster.runUntil(() => follower.running!.member.node.pendingSnapshotIndex > 0, 10_000));
  await cluster.await(follower.stop(), 5000, "the stop");
  leader.running!.member.transferLeader(next.running!.member.memberId);
  assert.ok(await cluster.runUntil(() => next.running!.member.isLeader, 2000));
  // Just after a start there is no file for a next segment yet, and all the entries would go into the one that has the
  // record.
  cluster.network.isolate(follower);
  cluster.start(follower);
  await cluster.run(1000);
  cluster.network.rejoin(follower);
  await checkSame(cluster, next, follower);
  const names = await cluster.await(follower.disk.list("data/member/wal"), 100, "the segments");
  assert.ok(names.filter((name) => name.endsWith(".wal")).length > 1, names.join());
  await cluster.await(follower.stop(), 5000, "the stop");
  cluster.start(follower);
  await checkSame(cluster, next, follower);
});

test("a member that stops while it receives a database releases the file", async () => {
  const { cluster, follower } = await laggingFollower(1);
  follower.disk.inject({ operations: ["datasync"], path: "snap/tmp", times: 1, stallMs: 1000 });
  const isReceiving = (): boolean => follower.disk.openPaths("named").some((path) => path.includes("snap/tmp"));
  assert.ok(await cluster.runUntil(isReceiving, 10_000));
  await cluster.await(cluster.stop(follower), 5000, "the stop");
  cluster.findings.raise();
});

test("a defragmentation in progress does not overwrite the database of a snapshot that is installed meanwhile", async () => {
  let refused = 0;
  for (let seed = 1; seed <= 16; seed++) {
    const { cluster, leader, follower } = await laggingFollower(seed);
    const target = leader.running!.member.appliedIndex;
    const { member } = follower.running!;
    // Slows the defragmentation so that, depending on the seed, it finishes at different moments of the installation.
    follower.disk.inject({ operations: ["write"], path: "db.tmp", times: 1000, stallMs: seed / 40 });
    member.state.backend.defragment().catch(() => refused++);
    assert.ok(await cluster.runUntil(() => member.appliedIndex >= target, 10_000));
    await cluster.run(3000);
    assert.equal(follower.end, undefined);
    follower.disk.clearFaults();
    cluster.crash(follower, true);
    cluster.start(follower);
    await checkSame(cluster, leader, follower);
  }
  assert.ok(refused > 0 && refused < 16, `${refused} of 16 were given up`);
});

test("a member finishes a compaction that was in progress in a received database, and later ones run", async () => {
  for (let seed = 1; seed <= 3; seed++) {
    const { cluster, leader } = await clusterOf(3, seed, { ...SNAPSHOTS, compactionSleepIntervalMs: 1000 });
    const follower = cluster.nodes.find((node) => node !== leader)!;
    const { member } = follower.running!;
    const before = member.state;
    await fallBehind(cluster, leader, follower, () => compact(cluster, leader, 50));
    assert.ok(await cluster.runUntil(() => member.state !== before, 900), "the snapshot is there");
    const marks = readCompactionMarks(member.state.backend);
    assert.deepEqual([marks.scheduled, marks.finished], [50, undefined]);
    await compact(cluster, leader, 55);
    const finished = (): number | undefined => readCompactionMarks(member.state.backend).finished;
    assert.ok(await cluster.runUntil(() => finished() === 55, 30_000), `finished ${finished()}, seed ${seed}`);
  }
});

test("a caller that waits for a compaction gets a response if a snapshot replaces the database", async () => {
  const { cluster, leader } = await clusterOf(3, 1, {
    ...SNAPSHOTS,
    compactionBatchLimit: 1,
    compactionSleepIntervalMs: 3_600_000,
  });
  const follower = cluster.nodes.find((node) => node !== leader)!;
  for (let i = 0; i < 9; i++) await put(cluster, follower, "key", `value ${i}`);
  const { member, kv } = follower.running!;
  const before = member.state;
  const call = kv.compact({ revision: 5, physical: true }, member.state.auth.rootInfo(), undefined);
  assert.ok(await cluster.runUntil(() => before.store.compactRevision === 5, 5000));
  await fallBehind(cluster, leader, follower);
  assert.ok(await cluster.runUntil(() => member.state !== before, 5000), "the snapshot is there");
  await cluster.await(call, 5000, "the compaction");
});

test("a pending compaction completes if a snapshot replaces the database, even if no other compaction follows", async () => {
  const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  for (let i = 0; i < 9; i++) await put(cluster, follower, "key", `value ${i}`);
  const { member } = follower.running!;
  const before = member.state;
  before.store.startHash(before.store.revision);
  await compact(cluster, leader, before.store.revision);
  await fallBehind(cluster, leader, follower);
  assert.ok(await cluster.runUntil(() => member.state !== before, 5000), "the snapshot is there");
  await cluster.run(100);
  const isEnd = ({ node, message }: LogLine): boolean => node === follower.name && message === "Failed compaction";
  assert.equal(cluster.log.lines.filter(isEnd).length, 1);
});

test("a client's snapshot download completes even if a leader's snapshot replaces the database", async () => {
  const { cluster, leader, follower } = await laggingFollower(1);
  const { member, maintenance } = follower.running!;
  const before = member.state;
  const backup = await cluster.await(maintenance.snapshot(), 1000, "a backup");
  assert.ok(await cluster.runUntil(() => member.state !== before, 5000), "the snapshot is there");
  await cluster.run(1000);
  let bytes = 0;
  const read = async (): Promise<void> => {
    for await (const piece of backup.chunks) bytes += piece.length;
  };
  await cluster.await(read(), 1000, "the rest");
  assert.equal(bytes, backup.totalBytes);
  assert.equal(before.backend.openReaders, 0);
  await put(cluster, leader, "key", "value");
});

test("a snapshot with an unchanged cluster version logs no version update", async () => {
  const { cluster, leader, follower } = await laggingFollower(1);
  await checkSame(cluster, leader, follower);
  const changes = cluster.log.lines.filter(({ message }) => message === "updated cluster version");
  assert.deepEqual(
    changes.filter(({ fields }) => fields.from === fields.to),
    [],
  );
});

test("a second snapshot of a leader waits until the first one is installed", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, leader, follower } = await laggingFollower(seed);
    const { member } = follower.running!;
    // The first snapshot takes long to open, and meanwhile another leader compacts its log again.
    follower.disk.inject({ operations: ["read"], path: "snap/db", times: 1, stallMs: 4000 });
    while (member.metrics.snapshotApplyInProgress === 0) await cluster.run(1);
    const next = cluster.nodes.find((node) => node !== leader && node !== follower)!;
    leader.running!.member.transferLeader(next.running!.member.memberId);
    assert.ok(await cluster.runUntil(() => next.running!.member.isLeader, 2000));
    await fallBehind(cluster, next, follower);
    await checkSame(cluster, next, follower);
    await cluster.run(5000);
    await put(cluster, next, "last", "value");
    await checkSame(cluster, next, follower);
    cluster.crash(follower, true);
    cluster.start(follower);
    await checkSame(cluster, next, follower);
  }
});

test("a member that stops while it installs a snapshot releases the database file", async () => {
  for (let seed = 1; seed <= 5; seed++) {
    const { cluster, follower } = await laggingFollower(seed);
    const { member } = follower.running!;
    follower.disk.inject({ operations: ["read"], path: "snap/db", times: 1000, stallMs: 5 * seed });
    const isInstalling = (): boolean => member.metrics.snapshotApplyInProgress > 0;
    while (!isInstalling()) await cluster.run(1);
    await cluster.await(follower.running!.stop(), 5000, "the stop");
    await cluster.run(2000);
    const file = await cluster.await(follower.disk.open("data/member/snap/db", "write"), 100, "the file");
    assert.equal(await cluster.await(file.lock(), 100, "its lock"), true, `seed ${seed}`);
  }
});

test("a member that fails on a snapshot's database releases the file", async () => {
  const { cluster, leader, follower } = await laggingFollower(1);
  const { running } = follower;
  const { backend } = leader.running!.member.state;
  backend.put(Bucket.Cluster, utf8("clusterVersion"), utf8("3.9.0"));
  backend.endBatch();
  follower.onEnd = undefined;
  assert.ok(await cluster.runUntil(() => follower.end !== undefined, 10_000));
  await cluster.await(running!.stop(), 5000, "the stop");
  const file = await cluster.await(follower.disk.open("data/member/snap/db", "write"), 100, "the file");
  assert.equal(await cluster.await(file.lock(), 100, "its lock"), true);
});

test("a member that stops while it installs a snapshot leaves no timer that keeps the process alive", async () => {
  const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
  await cluster.await(new AuthWorld(cluster, cluster.random.fork()).setUp(), 10_000, "the users");
  const follower = cluster.nodes.find((node) => node !== leader)!;
  await fallBehind(cluster, leader, follower);
  const { member } = follower.running!;
  follower.disk.inject({ operations: ["read"], path: "snap/db", times: 1000, stallMs: 5 });
  while (member.metrics.snapshotApplyInProgress === 0) await cluster.run(1);
  await cluster.await(follower.running!.stop(), 5000, "the stop");
  for (const other of cluster.nodes) if (other !== follower) cluster.crash(other, false);
  await cluster.run(30_000);
  assert.equal(cluster.world.pending, 0);
});

test("a RangeStream continues even if a leader's snapshot replaces the database", async () => {
  const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  for (let i = 0; i < 40; i++) await put(cluster, follower, `a${i}`, "value");
  const { member, methods } = follower.running!;
  const before = member.state;
  const call = new FakeCall();
  call.room = 1;
  const method = methods.get("/etcdserverpb.KV/RangeStream")!;
  assert.ok(method.kind === "stream");
  method.open(call);
  call.onMessage!(
    RangeRequest.encode(RangeRequest.create({ key: utf8("a"), rangeEnd: utf8("b"), serializable: true })),
  );
  call.onHalfClose!();
  assert.ok(await cluster.runUntil(() => call.sent.length === 1, 1000));
  await fallBehind(cluster, leader, follower);
  assert.ok(await cluster.runUntil(() => member.state !== before, 5000), "the snapshot is there");
  await cluster.run(1000);
  call.drain(Number.POSITIVE_INFINITY);
  await cluster.run(1000);
  assert.deepEqual([call.ended, call.error], [true, undefined]);
  const keys = call.sent.flatMap((bytes) => RangeStreamResponse.decode(bytes).rangeResponse!.kvs);
  assert.equal(keys.length, 40);
});

test("a failed RangeStream stops reading, for example when its client required a leader", async () => {
  const { cluster, leader } = await clusterOf(1, 1);
  for (let i = 0; i < 40; i++) await put(cluster, leader, `a${i}`, "value");
  const call = new FakeCall();
  call.room = 1;
  const method = leader.running!.methods.get("/etcdserverpb.KV/RangeStream")!;
  assert.ok(method.kind === "stream");
  method.open(call);
  call.onMessage!(RangeRequest.encode(RangeRequest.create({ key: utf8("a"), rangeEnd: utf8("b") })));
  call.onHalfClose!();
  assert.ok(await cluster.runUntil(() => call.sent.length === 1, 1000));
  call.fail(etcdError("NoLeader"));
  call.drain(Number.POSITIVE_INFINITY);
  await cluster.run(1000);
  assert.equal(call.sent.length, 1);
});

test("a downgrade is validated against the snapshot that arrived while it waited for its linearizable read", async () => {
  const { cluster, leader } = await clusterOf(3, 1, SNAPSHOTS);
  const follower = cluster.nodes.find((node) => node !== leader)!;
  await cluster.run(1000);
  let validated: Promise<string> | undefined;
  await fallBehind(cluster, leader, follower, async () => {
    await cluster.await(leader.running!.maintenance.downgrade(DowngradeAction.ENABLE, "3.6"), 1000, "a downgrade");
    validated = follower.running!.maintenance.downgrade(DowngradeAction.VALIDATE, "3.6");
    for (let i = 0; i < 30; i++) await put(cluster, leader, "k", "v");
  });
  await assert.rejects(cluster.await(validated!, 10_000, "a validation"), { kind: "DowngradeInProcess" });
});

test("a stop waits for a snapshot that is being saved", async (t) => {
  const { cluster, leader } = await clusterOf(1, 1, { snapshotCount: 5 });
  const saved = Promise.withResolvers<void>();
  const save = t.mock.method(leader.running!.member.snapshotFiles, "save", () => saved.promise);
  for (let i = 0; i < 6; i++) await put(cluster, leader, "key", "value");
  assert.ok(await cluster.runUntil(() => save.mock.callCount() > 0, 5000));
  let isStopped = false;
  void cluster.stop(leader).then(() => {
    isStopped = true;
  });
  assert.equal(await cluster.runUntil(() => isStopped, 2000), false);
  saved.resolve();
  assert.ok(await cluster.runUntil(() => isStopped, 2000));
});
