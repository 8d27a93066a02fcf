/** What a member does when its scrubber finds damage, and how a database without checksums gets them. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../src/base/bytes.ts";
import { RETRY_WRITE_MESSAGE } from "../../src/base/errors/damage-refusal.ts";
import { GrpcCode } from "../../src/base/errors/grpc-code.ts";
import {
  AlarmType,
  KVService,
  MaintenanceService,
  PutRequest,
  RangeRequest,
  WatchService,
} from "../../src/base/proto/generated/rpc.ts";
import type { MemberConfig } from "../../src/etcd/member/config/member-config.ts";
import { openDatabaseCopy } from "../../src/etcd/member/snapshot/database-copy.ts";
import { withoutChecksum } from "../../src/recovery/offline/replay/snapshot-checksum.ts";
import { wholeBody } from "../../src/wire/http/http-exchange.ts";
import { DATABASE, damageText, dropChecksums } from "./bit-rot.ts";
import type { SimulatedCluster } from "./cluster.ts";
import type { SimulatedNode } from "./node.ts";
import { beginCall, unaryCall } from "./served-calls.ts";
import { clusterOf, put } from "./serving-cluster.ts";

const TEXT = "a value that nobody reads";
const SCRUBBING = { scrubIntervalMs: 2000, corruptCheckTimeMs: 0 };
const READ = RangeRequest.encode(RangeRequest.create({ key: utf8("key") }));
const WRITE = PutRequest.encode(PutRequest.create({ key: utf8("other") }));

const memberOf = (node: SimulatedNode) => node.running!.member;
const wholeSnapshot = (chunks: AsyncIterable<Uint8Array>) => wholeBody(chunks, 1 << 30);
const logged = (cluster: SimulatedCluster, text: string) =>
  cluster.log.lines.filter(({ message }) => message.includes(text));

async function withValue(members: number, config: Partial<MemberConfig> = SCRUBBING) {
  const { cluster, leader } = await clusterOf(members, 1, config);
  await put(cluster, leader, "key", TEXT);
  await cluster.run(500);
  return { cluster, leader, member: memberOf(leader) };
}

test("a leader with a damaged database hands over and rejects its clients until the file is replaced", async () => {
  const { cluster, leader, member } = await withValue(3);
  const watch = beginCall(leader, WatchService.watch.path);
  assert.ok(damageText(leader.disk, TEXT) > 0);
  assert.ok(await cluster.runUntil(() => member.damage.current !== undefined, 5000));
  assert.ok(await cluster.runUntil(() => cluster.leader !== undefined && !member.isLeader, 2000));
  assert.equal(watch.error?.code, GrpcCode.Unavailable);
  const read = await unaryCall(cluster, leader, KVService.range.path, READ);
  assert.match(read.error!.message, /disk is damaged: data\/member\/snap\/db: page \d+ at offset \d+: checksum/);
  const write = await unaryCall(cluster, leader, KVService.put.path, WRITE);
  assert.deepEqual([write.error?.code, write.error?.message], [GrpcCode.Unavailable, RETRY_WRITE_MESSAGE]);
  assert.deepEqual(leader.running!.maintenance.status().errors, [read.error!.message]);
  await cluster.run(10_000);
  assert.equal(logged(cluster, "the database is damaged").length, 1);
  assert.deepEqual(member.state.alarms.get(AlarmType.NONE), []);
  // The page is still cached as it was written.
  await cluster.await(member.defragmentation.run(), 5000, "a defragmentation");
  await cluster.run(5000);
  assert.equal(member.damage.current, undefined);
  assert.ok(Buffer.from((await unaryCall(cluster, leader, KVService.range.path, READ)).sent[0]!).includes(TEXT));
  assert.equal(logged(cluster, "no longer in use").length, 1);
});

test("damaged voters serve what is intact, and keep their leader, for as long as no intact voter is up", async () => {
  const { cluster, leader } = await withValue(3);
  const [second, third] = cluster.nodes.filter((node) => node !== leader) as [SimulatedNode, SimulatedNode];
  const serves = async (node: SimulatedNode): Promise<boolean> =>
    (await unaryCall(cluster, node, KVService.put.path, WRITE)).error === undefined &&
    (await unaryCall(cluster, node, KVService.range.path, READ)).error === undefined;
  const damage = async (node: SimulatedNode): Promise<void> => {
    assert.ok(damageText(node.disk, TEXT) > 0);
    assert.ok(await cluster.runUntil(() => memberOf(node).damage.current !== undefined, 5000));
    await cluster.run(1500);
  };
  await damage(second);
  await damage(leader);
  assert.deepEqual([cluster.leader, logged(cluster, "handing the leadership over").length], [third, 1]);
  assert.deepEqual([await serves(leader), await serves(second)], [false, false]);
  cluster.network.isolate(third);
  await cluster.run(8000);
  assert.deepEqual([await serves(leader), await serves(second)], [true, true]);
  const sentAway = beginCall(second, WatchService.watch.path);
  cluster.network.rejoin(third);
  assert.ok(await cluster.runUntil(() => cluster.leader === third, 10_000));
  await cluster.run(1000);
  assert.deepEqual([sentAway.error?.code, await serves(second)], [GrpcCode.Unavailable, false]);
  const kept = beginCall(third, WatchService.watch.path);
  await damage(third);
  assert.deepEqual([await serves(leader), await serves(second), await serves(third)], [true, true, true]);
  assert.deepEqual([cluster.leader, kept.error], [third, undefined]);
  memberOf(third).damage.outvote(1);
  assert.ok(await cluster.runUntil(() => cluster.leader !== undefined && cluster.leader !== third, 3000));
  assert.deepEqual([await serves(second), await serves(third)], [true, false]);
});

test("a member serves its database to a peer unless it is damaged, and serves no keys once its hash is outvoted", async () => {
  const { cluster, leader, member } = await withValue(1, { scrubIntervalMs: 0, corruptCheckTimeMs: 0 });
  const copy = async (): Promise<Uint8Array> =>
    wholeBody(withoutChecksum((await openDatabaseCopy(member)).chunks), 1 << 30);
  assert.ok(Buffer.from(await cluster.await(copy(), 1000, "a copy")).includes(TEXT));
  assert.ok(damageText(leader.disk, TEXT) > 0);
  await assert.rejects(cluster.await(copy(), 1000, "a copy"), /checksum is/);
  await cluster.await(member.defragmentation.run(), 5000, "a defragmentation");
  member.damage.outvote(2);
  await assert.rejects(copy(), /differs from that of a majority/);
  for (const { path } of [KVService.range, MaintenanceService.snapshot])
    assert.match((await unaryCall(cluster, leader, path, READ)).error!.message, /differs from that of a majority/);
  assert.equal(member.state.backend.openReaders, 0);
});

test("the only member reports damage, and serves what is intact", async () => {
  const { cluster, leader, member } = await withValue(1);
  assert.ok(damageText(leader.disk, TEXT) > 0);
  assert.ok(await cluster.runUntil(() => member.damage.current !== undefined, 5000));
  assert.ok(Buffer.from((await unaryCall(cluster, leader, KVService.range.path, READ)).sent[0]!).includes(TEXT));
});

test("a read that hits damage fails with Unavailable, but a hash request to this member does not", async () => {
  const { cluster, leader } = await withValue(1, { backendCacheBytes: 1, corruptCheckTimeMs: 0 });
  await put(cluster, leader, "key", TEXT.repeat(100));
  await cluster.run(500);
  assert.ok(damageText(leader.disk, TEXT) > 0);
  const hash = await unaryCall(cluster, leader, MaintenanceService.hashKV.path, new Uint8Array(0));
  const read = await unaryCall(cluster, leader, KVService.range.path, READ);
  assert.deepEqual([hash.error?.code, read.error?.code], [GrpcCode.Unknown, GrpcCode.Unavailable]);
});

test("a persistently unreadable database counts as damaged, but one failed read does not", async () => {
  const { cluster, leader, member } = await withValue(1);
  leader.disk.inject({ operations: ["read"], path: DATABASE, code: "EIO", times: 1 });
  await cluster.run(5000);
  assert.equal(member.damage.database?.message, undefined);
  leader.disk.inject({ operations: ["read"], path: DATABASE, code: "EIO", times: 1000 });
  assert.ok(await cluster.runUntil(() => member.damage.database !== undefined, 5000));
});

for (const [part, path] of [
  ["database", DATABASE],
  ["wal", ".wal"],
] as const)
  test(`a read error of the ${part} is damage only while it lasts, and hides no wrong byte`, async () => {
    const { cluster, leader, member } = await withValue(1, { ...SCRUBBING, scrubIntervalMs: 60_000 });
    const failing = { operations: ["read", "readSync"], path, code: "EIO", times: 1e6 } as const;
    leader.disk.inject(failing);
    assert.ok(await cluster.runUntil(() => member.damage[part] !== undefined, 80_000));
    await cluster.run(3000);
    assert.match(member.damage[part]!.message, /the disk cannot read it/);
    const file = member.damage[part]!.path;
    if (part === "database") damageText(leader.disk, TEXT);
    else leader.disk.flipBit(file, Buffer.from(leader.disk.contents(file)).indexOf(TEXT), 0);
    leader.disk.clearFaults();
    assert.ok(await cluster.runUntil(() => member.damage[part] === undefined, 2000));
    assert.ok(await cluster.runUntil(() => member.damage[part] !== undefined, 12_000));
    await cluster.run(3000);
    assert.equal(member.damage[part]!.failedRead, undefined);
  });

test("a failed client read counts as damage without a scrub, if the disk fails it again", async () => {
  const { cluster, leader, member } = await withValue(1, { scrubIntervalMs: 0, corruptCheckTimeMs: 0 });
  for (const times of [1, 1000]) {
    leader.disk.inject({ operations: ["read"], path: DATABASE, code: "EIO", times });
    await assert.rejects(cluster.await(member.state.backend.snapshot().then(wholeSnapshot), 1000, "a snapshot"));
    assert.equal(await cluster.runUntil(() => member.damage.current !== undefined, 3000), times > 1);
  }
});

for (const harm of ["flipped", "lost"])
  test(`a ${harm} record of the WAL is damage until a snapshot has released its segment`, async () => {
    const { cluster, leader, member } = await withValue(3);
    const path = "data/member/wal/0000000000000000-0000000000000000.wal";
    const bytes = Buffer.from(leader.disk.contents(path));
    const at = bytes.indexOf(TEXT);
    if (harm === "flipped") leader.disk.flipBit(path, at, 0);
    else {
      const file = await cluster.await(leader.disk.open(path, "write"), 1000, "opening");
      await cluster.await(file.writev([new Uint8Array(4096)], at - (at % 512)), 1000, "a write");
    }
    assert.ok(await cluster.runUntil(() => member.damage.wal !== undefined && !member.isLeader, 6000));
    assert.equal(member.damage.wal!.path, path);
    await cluster.run(1000);
    for (let i = 0; i < 150; i++) await put(cluster, cluster.leader!, "large", "x".repeat(5000));
    assert.ok(await cluster.runUntil(() => member.damage.current === undefined, 10_000));
  });

async function restartedWithoutChecksums(cluster: SimulatedCluster): Promise<void> {
  for (const node of cluster.nodes) {
    cluster.crash(node, false);
    dropChecksums(node.disk);
  }
  cluster.startAll();
  assert.ok(await cluster.runUntil(() => cluster.alive.length === cluster.nodes.length, 10_000));
  assert.ok(cluster.nodes.every((node) => !memberOf(node).state.backend.hasChecksums));
}

test("databases without checksums get them automatically, one member at a time and the leader last", async () => {
  const { cluster } = await withValue(3, { ...SCRUBBING, autoMaintenance: true });
  await restartedWithoutChecksums(cluster);
  const isCovered = (node: SimulatedNode): boolean => memberOf(node).state.backend.hasChecksums;
  assert.ok(await cluster.runUntil(() => cluster.nodes.every(isCovered), 120_000));
  await cluster.run(30_000);
  const runs = logged(cluster, "defragmented automatically");
  assert.deepEqual([runs.length, runs[2]!.node], [3, cluster.leader!.name]);
  assert.ok(runs[1]!.atMs - runs[0]!.atMs > 30_000 && runs[2]!.atMs - runs[1]!.atMs > 30_000);
  assert.deepEqual(logged(cluster, "damaged"), []);
});

for (const obstacle of ["the disk has no space for a copy", "the database is close to its quota", "a voter is down"])
  test(`a database stays without checksums while ${obstacle}`, async () => {
    const quotaBackendBytes = obstacle.includes("quota") ? 400_000 : 1e9;
    const config = { ...SCRUBBING, autoMaintenance: true, quotaBackendBytes };
    const { cluster, leader } = await withValue(obstacle.includes("voter") ? 3 : 1, config);
    for (let i = 0; memberOf(leader).state.backend.sizeInUseBytes < 365_000; i++) {
      await put(cluster, leader, `k${i}`, "x".repeat(3900));
      await cluster.run(100);
    }
    await restartedWithoutChecksums(cluster);
    await cluster.run(2000);
    if (obstacle.includes("disk")) leader.disk.capacityBytes = leader.disk.usedBytes + 300_000;
    if (obstacle.includes("voter")) cluster.crash(cluster.nodes.find((node) => node !== leader)!, false);
    await cluster.run(120_000);
    assert.equal(memberOf(leader).state.backend.hasChecksums, false);
    assert.equal(memberOf(leader).metrics.maintenance.failures, obstacle.includes("disk") ? 1 : 0);
  });
