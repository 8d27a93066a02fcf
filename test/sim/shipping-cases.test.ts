/** Continuous backup in chosen situations. Many are failures that other backup systems have had. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { sleep } from "../../src/base/io/clock.ts";
import { AlarmAction, AlarmRequest, AlarmType, PutRequest, TxnRequest } from "../../src/base/proto/generated/rpc.ts";
import { loadAlarms } from "../../src/etcd/state/alarm/alarm-store.ts";
import { RequestField } from "../../src/etcd/state/apply/raft-request.ts";
import { listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import { snapshotKey } from "../../src/recovery/backup/archive/envelope.ts";
import { timesOfRevisions } from "../../src/recovery/backup/restore/revision-times.ts";
import { StoreWriter } from "../../src/recovery/backup/writer/archive-writer.ts";
import { expire } from "../../src/recovery/backup/writer/retention.ts";
import { until } from "../support/until.ts";
import { restore, takeBackup } from "./backup.ts";
import { compact, grant, requestPut } from "./serving-cluster.ts";
import { ShippingCluster, unreachable } from "./shipping-cluster.ts";

const never = (): Promise<void> => new Promise(() => undefined);

function request({ cluster }: ShippingCluster, field: RequestField, bytes: Uint8Array): Promise<unknown> {
  return cluster.await(cluster.leader!.running!.member.proposer.request(field, bytes), 5000, "a request");
}

/** One history without a gap, which ends with the cluster's present state. */
async function assertUnbroken(shipping: ShippingCluster): Promise<void> {
  const ends = (await shipping.verified()).map(({ periods }) => periods.map(({ to }) => to.revision));
  assert.deepEqual(ends, [[shipping.revision]]);
  await shipping.assertExact(shipping.revision);
}

test("a write is restorable within two seconds, and a time gives the last state at or before it", async () => {
  const shipping = await ShippingCluster.start();
  const moments = [];
  for (let i = 0; i < 4; i++) {
    await shipping.write(7);
    moments.push({ timeMs: shipping.cluster.leader!.process.wallNow() - 10, revision: shipping.revision });
  }
  await shipping.write(1);
  await shipping.cluster.run(1500);
  const [history] = await shipping.verified();
  assert.equal(history!.end.revision, shipping.revision);
  const times = await timesOfRevisions(shipping.archive, history!.id, [1, ...moments.map(({ revision }) => revision)]);
  assert.equal(times.get(1), undefined);
  for (const { timeMs, revision } of moments) {
    const reached = await shipping.restore({ timeMs });
    assert.deepEqual([reached.revision, reached.warnings], [revision, []]);
    assert.equal(times.get(revision), reached.timeMs);
  }
});

test("replayed puts keep their leases, which expire only where the log says so (Gardener 1045)", async () => {
  const shipping = await ShippingCluster.start();
  await grant(shipping.cluster, shipping.cluster.leader!, 7n, 1);
  await request(shipping, RequestField.Put, PutRequest.encode({ key: utf8("held"), lease: 7n }));
  await shipping.cluster.run(4000);
  await shipping.assertExact(2);
  await shipping.restore({ revision: 2 }, (store) => assert.equal(store.leases.leaseOf("held"), 7n));
  await shipping.restore({}, (store) => assert.equal(store.get("held", 3), undefined));
});

test("replay has no size limit or quota, repeats an alarm's refusals and clears NOSPACE (Gardener 963, 636)", async () => {
  const shipping = await ShippingCluster.start({ config: { maxRequestBytes: 8 << 20 } });
  const raise = (alarm: AlarmType) =>
    request(shipping, RequestField.Alarm, AlarmRequest.encode({ action: AlarmAction.ACTIVATE, memberID: 1n, alarm }));
  await shipping.write(1, 5 << 20);
  await raise(AlarmType.NOSPACE);
  await assert.rejects(shipping.write(1), /space exceeded/);
  await raise(AlarmType.CORRUPT);
  await shipping.cluster.run(2000);
  const { revision, warnings } = await shipping.restore({}, ({ backend }) =>
    assert.deepEqual(
      loadAlarms(backend).map(({ alarm }) => alarm),
      [AlarmType.CORRUPT],
    ),
  );
  assert.equal(revision, 2);
  assert.match(warnings.join(), /CORRUPT/);
});

test("skipping compactions keeps key history without changing any transaction's outcome", async () => {
  const shipping = await ShippingCluster.start();
  await shipping.write(12);
  for (const revision of [9, 10, 11]) await compact(shipping.cluster, shipping.cluster.leader!, revision);
  const success = [{ requestRange: { key: utf8("a"), revision: 3 } }, { requestPut: { key: utf8("a") } }];
  await assert.rejects(request(shipping, RequestField.Txn, TxnRequest.encode({ success })), /compacted/);
  await shipping.cluster.run(2000);
  await shipping.restore({}, (store) => assert.equal(store.valueAt("key0", 2), undefined));
  const kept = await shipping.restore({}, (store) => assert.ok(store.valueAt("key0", 2)), { skipCompactions: true });
  assert.equal(kept.revision, 13);
});

test("a base that is taken during writes is exactly at the index in its name (Gardener 1044)", async () => {
  const shipping = await ShippingCluster.start({ tuning: { intervalMs: 100, baseEntries: 100 } });
  const { cluster } = shipping;
  const load = cluster.world.setRepeating(1, () => void requestPut(cluster.leader!, "key"));
  await cluster.run(1000);
  load.cancel();
  await cluster.run(1000);
  assert.ok((await shipping.verified())[0]!.bases.length >= 3);
});

test("shipping survives the loss of each shipper in turn, without a gap (pgBackRest 626)", async () => {
  const shipping = await ShippingCluster.start({ members: 3 });
  const { cluster } = shipping;
  for (let i = 0; i < 3; i++) {
    await shipping.write(30);
    const lost = shipping.shippers[0]!;
    cluster.crash(lost, true);
    await shipping.write(10);
    await cluster.run(12_000);
    assert.equal(shipping.shippers.length, 1);
    await assertUnbroken(shipping);
    cluster.start(lost);
  }
});

test("overlapping segments of two shippers are applied once (Gardener 1043)", async () => {
  const shipping = await ShippingCluster.start({ members: 3 });
  const [first] = shipping.shippers;
  shipping.fault = (node, operation) =>
    node === first && operation === "write" ? sleep(node.process, 12_000) : undefined;
  await shipping.write(260);
  shipping.fault = undefined;
  await shipping.cluster.run(15_000);
  const starts = [];
  const [history] = (await listArchive(shipping.archive)).histories;
  for await (const { afterIndex, index } of shipping.archive.segments(history!.id, { index: 0, timeMs: 0 }))
    if (index > afterIndex) starts.push(afterIndex);
  assert.ok(new Set(starts).size < starts.length, "two segments overlap");
  assert.equal(shipping.shippers.length, 1);
  await assertUnbroken(shipping);
});

test("after an outage that outlasts the queue and the process, shipping resumes from the WAL", async () => {
  const shipping = await ShippingCluster.start({ tuning: { queueBytes: 2000, segmentBytes: 1000 } });
  const { cluster, restorableMs } = shipping;
  const node = cluster.leader!;
  shipping.fault = unreachable;
  await shipping.write(150, 100);
  const timeMs = node.process.wallNow() - 3000;
  assert.deepEqual([shipping.restorableMs, shipping.logged(/backup failed/)], [restorableMs, 1]);
  cluster.crash(node, true);
  cluster.start(node);
  await shipping.write(50, 100);
  shipping.fault = undefined;
  await cluster.run(5000);
  assert.equal(shipping.logged(/backup resumed/), 1);
  await assertUnbroken(shipping);
  await shipping.assertExact(77);
  assert.match((await shipping.restore({ timeMs })).warnings.join(), /not known exactly/);
});

test("a stuck upload holds neither writes nor WAL files, and its gap is listed and refused (pgBackRest 2629)", async () => {
  const shipping = await ShippingCluster.start({ tuning: { queueBytes: 20_000 } });
  const { cluster } = shipping;
  shipping.fault = (node) => sleep(node.process, 22_000);
  await shipping.write(400, 4000);
  const files = await cluster.await(cluster.leader!.disk.list("data/member/wal"), 1000, "a listing");
  assert.ok(files.filter((name) => name.endsWith(".wal")).length <= 3, files.join());
  assert.equal(shipping.logged(/backup failed/), 1);
  shipping.fault = undefined;
  await cluster.run(10_000);
  assert.equal(shipping.logged(/has a gap/), 1);
  const { from, to } = (await shipping.verified())[0]!.gaps[0]!;
  const nearest = new RegExp(`nearest before: .*revision ${from.revision}\\)\\s+nearest after: .*revision 401\\)`);
  await assert.rejects(shipping.restore({ timeMs: from.timeMs + 1 }), nearest);
  await assert.rejects(shipping.restore({ revision: 200 }), nearest);
  for (const { timeMs, revision } of [from, to]) assert.equal((await shipping.restore({ timeMs })).revision, revision);
});

test("a member ships its last writes when it stops, but does not wait for a dead store", async () => {
  const shipping = await ShippingCluster.start();
  const { cluster } = shipping;
  const node = cluster.leader!;
  await shipping.write(2);
  await cluster.await(cluster.stop(node), 500, "the stop");
  assert.equal((await shipping.restore({})).revision, 3);
  cluster.start(node);
  await shipping.write(20);
  shipping.fault = never;
  await shipping.write(2);
  await cluster.await(cluster.stop(node), 6000, "the stop");
});

test("heartbeats advance the restorable time of an idle cluster only while it has a quorum", async () => {
  const shipping = await ShippingCluster.start({ members: 3, tuning: { heartbeatMs: 2000 } });
  const { cluster, restorableMs } = shipping;
  await cluster.run(10_000);
  assert.ok(shipping.restorableMs > restorableMs + 6000);
  for (const node of cluster.nodes) cluster.network.isolate(node);
  await cluster.run(100);
  const objects = shipping.objects.size;
  await cluster.run(20_000);
  assert.equal(shipping.objects.size, objects);
});

test("each restored cluster ships at once, in a history of its own (Litestream 781, pgBackRest 1908)", async () => {
  const old = await ShippingCluster.start();
  const backup = await takeBackup(old.cluster);
  await old.write(30);
  for (const seed of [2, 3]) {
    const before = new Map(old.objects);
    const config = { backupRetentionMs: 2000 };
    const restored = new ShippingCluster({ seed, objects: old.objects, config });
    const { cluster } = restored;
    await cluster.await(restore(cluster, cluster.nodes[0]!, { backup }), 10_000, "the restore");
    cluster.startAll();
    assert.ok(await cluster.runUntil(() => restored.restorableMs > 0, 2000));
    await restored.write(150);
    for (const [key, bytes] of before) assert.equal(old.objects.get(key), bytes);
  }
  const histories = await old.verified();
  assert.deepEqual([histories.length, new Set(histories.map(({ clusterId }) => clusterId)).size], [3, 2]);
  await assert.rejects(
    old.restore({ revision: 125 }),
    /several histories cover revision 125; choose one with --history/,
  );
});

test("members leave a history that a diverged copy of their cluster keeps writing to", async () => {
  const shipping = await ShippingCluster.start({ members: 3, tuning: { surveyMs: 2000, heartbeatMs: 2000 } });
  const copy = new StoreWriter(shipping.archive.store);
  const { id } = (await listArchive(shipping.archive)).histories[0]!;
  for (let i = 0; i < 40; i++) {
    const tip = (await copy.newestSegment(id))!;
    const name = { ...tip, afterIndex: tip.index, index: tip.index + 9, anchor: "abc", writer: "1.1" };
    await copy.putSegment(
      id,
      { name, previousAnchor: tip.anchor, marks: [], hashes: [], minLeaseTtlSeconds: 2 },
      utf8(""),
    );
    await shipping.write(1);
    await shipping.cluster.run(500);
  }
  const [, own] = (await listArchive(shipping.archive)).histories;
  await shipping.assertExact(shipping.revision - 3, own!.id);
});

test("--force-new-cluster starts a new history, which later starts continue", async () => {
  const shipping = await ShippingCluster.start();
  const { cluster } = shipping;
  const node = cluster.leader!;
  for (const forceNewCluster of [true, false]) {
    await cluster.run(5000);
    cluster.crash(node, false);
    // A forced start imports a module, which takes real time.
    await Promise.all([
      node.start({ config: { forceNewCluster } }),
      until(() => cluster.runUntil(() => node.alive, 200), "the start", Infinity),
    ]);
    await shipping.write(5);
  }
  await cluster.run(2000);
  assert.deepEqual(
    (await shipping.verified()).map(({ end }) => end.revision),
    [1, 11],
  );
});

test("retention keeps the whole window and foreign files, even when removals fail (Litestream 1084)", async () => {
  const shipping = await ShippingCluster.start({ config: { backupRetentionMs: 4000 }, tuning: { baseEntries: 40 } });
  const { cluster, objects } = shipping;
  const first = [...objects.keys()];
  const foreign = ["notes.txt", ...first.map((key) => `${key}.copy`)];
  for (const key of foreign) objects.set(key, utf8("mine"));
  shipping.fault = (_node, operation) =>
    operation === "remove" && cluster.random.chance(0.5) ? unreachable() : undefined;
  for (let round = 0; round < 4; round++) {
    if (round === 3) shipping.fault = undefined;
    await shipping.write(110);
    await shipping.verified();
    await shipping.restore({ timeMs: cluster.leader!.process.wallNow() - 4000 });
  }
  assert.deepEqual(
    [...first, ...foreign].filter((key) => objects.has(key)),
    foreign,
  );
});

test("retention keeps the last good chain when newer bases are damaged, and restore uses it", async () => {
  const shipping = await ShippingCluster.start({ tuning: { baseEntries: 20 } });
  await shipping.write(100);
  await shipping.cluster.run(3000);
  const { id, bases } = (await shipping.verified())[0]!;
  shipping.objects.get(snapshotKey(bases.at(-1)!))![100]! ^= 1;
  const { problems } = await expire(shipping.archive, id, Number.POSITIVE_INFINITY);
  assert.match(problems.join(), /checksum mismatch/);
  assert.deepEqual((await shipping.archive.bases(id)).bases, bases.slice(-2));
  const { revision, warnings } = await shipping.restore({});
  assert.equal(revision, 101);
  assert.match(warnings.join(), /another base was used/);
});

test("an archive that was emptied becomes restorable again by itself", async () => {
  const shipping = await ShippingCluster.start({ tuning: { surveyMs: 2000 } });
  await shipping.write(30);
  shipping.objects.clear();
  await shipping.write(100);
  await shipping.cluster.run(2000);
  await shipping.assertExact(shipping.revision);
});

test("a member counts as failing while its log or its bases cannot be written, and no longer", async () => {
  for (const folder of ["/log/", "/base/"]) {
    const shipping = await ShippingCluster.start({ tuning: { baseEntries: 5 } });
    shipping.fault = (_node, operation, key) =>
      operation === "write" && key.includes(folder) ? unreachable() : undefined;
    await shipping.write(10);
    await shipping.cluster.run(40_000);
    assert.ok(shipping.failingMs >= 30_000, `${folder} ${shipping.failingMs}`);
    shipping.fault = undefined;
    await shipping.cluster.run(40_000);
    assert.equal(shipping.failingMs, 0);
  }
});

test("a member whose data a majority has outvoted uploads no further base", async () => {
  const shipping = await ShippingCluster.start({ tuning: { intervalMs: 100, baseEntries: 100 } });
  const { cluster } = shipping;
  await cluster.run(1000);
  const before = (await shipping.verified())[0]!.bases.length;
  cluster.leader!.running!.member.damage.outvote(1);
  await shipping.write(300);
  await cluster.run(1000);
  assert.equal((await shipping.verified())[0]!.bases.length, before);
});
