/** What a standby does in the situations of docs/guide/follow.md, one at a time. */

import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../src/base/bytes.ts";
import { FOLLOW_STATUS } from "../../../src/base/proto/follow-methods.ts";
import * as rpc from "../../../src/base/proto/generated/rpc.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { listArchive } from "../../../src/recovery/backup/archive/catalog.ts";
import { verifySnapshot } from "../../../src/recovery/offline/snapshot/snapshot-copy.ts";
import type { GrpcMethod } from "../../../src/wire/grpc/server-call.ts";
import { FakeCall } from "../../support/fake-call.ts";
import { FollowWorld, keysText } from "./follow-world.ts";
import { ENABLE_USERS, hashOf } from "./source-load.ts";

const F = RequestField;
const PUT = rpc.PutRequest.encode({ key: utf8("own") });

function compact(world: FollowWorld, revision = world.leader!.state.store.revision): Promise<void> {
  return world.request(F.Compaction, rpc.CompactionRequest.encode({ revision }));
}

async function putMany(world: FollowWorld, count: number, value: string): Promise<void> {
  for (let i = 0; i < count; i++) await world.put(`k${i % 7}`, value);
}

async function restart(world: FollowWorld, config = {}): Promise<void> {
  world.restartStandby(config);
  await world.world.run(3000);
}

async function stopReason(world: FollowWorld): Promise<string> {
  await world.until(() => world.status?.state === "stopped", "the standby stops");
  world.assertOneLine();
  return world.status!.problem;
}

function write(world: FollowWorld, field: RequestField = F.Put, request = PUT): Promise<unknown> {
  const { proposer, state } = world.copy;
  return world.world.runUntil(proposer.request(field, request, { identity: state.auth.rootInfo() }));
}

test("a standby refuses every write, sends the source none, and reads from a member that does not lead", async () => {
  const world = await FollowWorld.start(1, { members: 3 });
  const refusal = { message: /read-only standby of http:\/\/s1:2379,/ };
  for (const field of [F.Put, F.Txn, F.DeleteRange, F.LeaseGrant, F.LeaseRevoke, F.AuthUserAdd, F.DowngradeInfoSet])
    await assert.rejects(write(world, field), refusal);
  await assert.rejects(world.copy.proposer.changeMembership({ type: 0, nodeId: 1n, context: utf8("") }), refusal);
  const methods = new Set(world.calls.map((path) => path.split("/").at(-1)));
  const reads = [
    "AuthStatus",
    "Authenticate",
    "HashKV",
    "LeaseLeases",
    "MemberList",
    "Range",
    "Snapshot",
    "Status",
    "Watch",
  ];
  assert.deepEqual(methods, new Set(reads));
  assert.ok(!world.status!.endpoint.includes(world.leader!.config.name));
  assert.notEqual(world.copy.clusterId, world.leader!.clusterId);
});

test("a copy never starts without --follow, and a cluster's own data never with it", async () => {
  const world = await FollowWorld.start(1);
  await restart(world, { follow: [] });
  assert.match(String(world.standby.end), /is a standby's copy of another cluster/);
  await restart(world, { follow: [], forceNewCluster: true });
  assert.match(String(world.standby.end), /is a standby's copy of another cluster/);
  await restart(world);
  await world.world.runUntil(world.command("promote"));
  for (const config of [{}, { follow: [] }]) {
    await restart(world, config);
    await write(world);
  }
  await restart(world);
  assert.match(String(world.standby.end), /is no standby's copy/);
});

test("a damaged record keeps the member read-only, and is rewritten once the source equals the copy", async () => {
  const world = await FollowWorld.start(1);
  const { disk } = world.standby;
  const file = await world.world.runUntil(disk.open("data/member/record.json", "truncate"));
  await world.world.runUntil(file.datasync());
  await restart(world, { follow: [] });
  assert.match(String(world.standby.end), /is a standby's copy/);
  await restart(world);
  await world.untilEqual();
  assert.equal(world.status!.sourceClusterId, world.leader!.clusterId.toString(16));
});

test("hashes are equal when the standby keeps more history, and keys are compared when it keeps less", async () => {
  const autoCompaction = { mode: "revision", retentionRevisions: 1e6 } as const;
  const world = await FollowWorld.start(1, { config: { autoCompaction, followCheckIntervalMs: 1000 } });
  await putMany(world, 20, "old");
  await world.request(F.DeleteRange, rpc.DeleteRangeRequest.encode({ key: utf8("k1"), rangeEnd: utf8("k4") }));
  await compact(world);
  await putMany(world, 3, "new");
  await world.world.run(3000);
  const { hash, revision } = await world.world.runUntil(world.sources[0]!.running!.maintenance.hashKv(0));
  assert.deepEqual({ ...world.status!.lastEqual, timeMs: 0 }, { revision, hash, timeMs: 0 });
  assert.equal(world.copy.state.store.compactRevision, -1);
  await write(world, F.Compaction, rpc.CompactionRequest.encode({ revision }));
  await world.put("later", "");
  await world.world.run(3000);
  assert.deepEqual({ ...world.status!.lastEqual, timeMs: 0 }, { revision: revision + 1, hash: undefined, timeMs: 0 });
});

test("without a retention of its own, a standby compacts where its source has", async () => {
  const world = await FollowWorld.start(1);
  await putMany(world, 30, "v");
  await compact(world, 17);
  await world.until(() => world.copy.state.store.compactRevision === 17, "the standby compacts", 11_000);
});

test("mass deletions, a large revocation and new passwords cost no gap; a revision that fits no entry does", async () => {
  const world = await FollowWorld.start(1);
  const fill = async (): Promise<void> => {
    await world.request(F.LeaseGrant, rpc.LeaseGrantRequest.encode({ id: 7n, ttl: 600 }));
    for (let i = 100; i < 200; i++) await world.put(`k${i}`, "v", i % 2 === 0 ? 7n : 0n);
  };
  await fill();
  await world.request(F.LeaseRevoke, rpc.LeaseRevokeRequest.encode({ id: 7n }));
  await fill();
  await world.request(F.DeleteRange, rpc.DeleteRangeRequest.encode({ key: utf8("k"), rangeEnd: utf8("l") }));
  for (const request of ENABLE_USERS) await world.request(...request);
  await world.untilEqual();
  world.password = "other";
  await world.request(
    F.AuthUserChangePassword,
    rpc.AuthUserChangePasswordRequest.encode({ name: "root", hashedPassword: hashOf("other") }),
  );
  await world.untilEqual();
  assert.equal(world.status!.snapshotsCopied, 1);
  await world.put("large", "v".repeat(300));
  await world.untilEqual();
  assert.equal(world.status!.snapshotsCopied, 2);
});

test("a lease outlives an outage on the standby, and has its whole TTL after a promotion", async () => {
  const world = await FollowWorld.start(1);
  await world.request(F.LeaseGrant, rpc.LeaseGrantRequest.encode({ id: 7n, ttl: 10 }));
  await world.put("leased", "v", 7n);
  await world.untilEqual();
  world.sources[0]!.kill();
  await world.world.run(30_000);
  await world.world.runUntil(world.command("promote"));
  await world.world.run(9000);
  assert.match(keysText(world.copy.state.store), /leased/);
  await world.until(() => !keysText(world.copy.state.store).includes("leased"), "the lease expires", 5000);
});

test("the backup pauses while the standby is cut off, and shows a gap after a compaction at the source", async () => {
  const world = await FollowWorld.start(1, { ships: true });
  const periods = async () => (await listArchive(world.archive)).histories.flatMap((history) => history.periods);
  await world.world.run(5000);
  world.isCut = true;
  const cutMs = world.world.wallNow();
  await putMany(world, 10, "missed");
  await compact(world);
  await world.world.run(10_000);
  await write(world, F.Alarm, rpc.AlarmRequest.encode({}));
  await world.world.run(130_000);
  assert.ok((await periods())[0]!.to.timeMs <= cutMs);
  assert.equal(world.status!.state, "connecting");
  assert.ok(world.status!.lagSeconds > 139);
  world.isCut = false;
  await world.untilEqual();
  await world.world.run(10_000);
  assert.deepEqual(
    (await periods()).map(({ from, to }) => `${from.revision}-${to.revision}`),
    ["4-4", "14-14"],
  );
  assert.equal((await listArchive(world.archive)).histories.length, 1);
  assert.equal(world.logged(/the copy has a gap/), 1);
  const { disk } = world.standby;
  assert.equal((await world.world.runUntil(disk.stat("data/set-aside/previous-copy.db")))!.size % 512, 32);
  await world.world.runUntil(verifySnapshot(disk, "data/set-aside/previous-copy.db"));
});

test("a restored source that has passed the copy again is reported with the first differing revision", async () => {
  const world = await FollowWorld.start(1);
  const backup = await world.backUpSource();
  await putMany(world, 2, "same");
  await putMany(world, 5, "before");
  await world.untilEqual();
  const whole = await world.backUpSource();
  world.standby.kill();
  await world.replaceSource({ backup });
  await putMany(world, 2, "same");
  await putMany(world, 9, "after");
  world.startStandby();
  assert.match(await stopReason(world), /first difference from the copy is in key "k0", at revision 7$/);
  await compact(world);
  await restart(world);
  assert.match(await stopReason(world), /at revision 7$/);
  await world.replaceSource({ backup: whole });
  await restart(world);
  await world.untilEqual();
});

for (const [name, revisionBump, reason] of [
  ["a bumped restore", 1000, /begun a new Raft log/],
  [
    "a wiped source that has overtaken the old one",
    0,
    /first difference from the copy is in key "other", at revision 2/,
  ],
] as const)
  test(`${name} is not mistaken for a compaction`, async () => {
    const world = await FollowWorld.start(1);
    const backup = await world.backUpSource();
    await putMany(world, 5, "only in the copy");
    await world.untilEqual();
    world.standby.kill();
    await world.replaceSource(revisionBump > 0 ? { backup, revisionBump } : {});
    await world.put("other", "v");
    for (let i = 0; i < 20; i++) await putMany(world, 1, "v").then(() => compact(world));
    world.startStandby();
    assert.match(await stopReason(world), reason);
    assert.match(keysText(world.copy.state.store), /only in the copy/);
  });

test("after a reset the old copy is kept, and another source does not supersede its backup, however far it is", async () => {
  const world = await FollowWorld.start(1, { ships: true });
  assert.match(String((await world.world.runUntil(world.command("reset"))).error), /has not stopped/);
  await world.world.run(3000);
  await world.replaceSource();
  await world.put("new", "v");
  assert.match(await stopReason(world), /it is at revision [12], and the copy at 4/);
  await putMany(world, 10, "more");
  await world.world.runUntil(world.command("reset"));
  await world.untilEqual();
  await world.world.run(5000);
  assert.ok(await world.world.runUntil(world.standby.disk.stat("data/set-aside/reset-1/member/snap/db")));
  assert.equal((await listArchive(world.archive)).lineage.heads.length, 2);
});

test("wrong credentials stop a standby without a copy, and only pause one that has a copy", async () => {
  const world = await FollowWorld.start(1);
  for (const request of ENABLE_USERS) await world.request(...request);
  const { password } = world;
  world.password = "wrong";
  await restart(world);
  assert.match(String((await world.world.runUntil(world.command("promote"))).error), /until it has copied the users/);
  world.password = password;
  await restart(world);
  await world.untilEqual();
  world.password = "wrong";
  await restart(world);
  assert.match(world.status!.problem, /authentication failed.*--join-user/);
  assert.ok(world.copy.isPublished);
  assert.match(String((await world.world.runUntil(world.command("promote"))).refusal), /could not be verified/);
  world.standby.wipe();
  await restart(world);
  assert.match(String(world.standby.end), /cannot follow: .*authentication failed/);
});

test("a standby whose quota is full loses no revision, and continues with a larger one", async () => {
  const world = await FollowWorld.start(1, { config: { quotaBackendBytes: 100_000, autoMaintenance: false } });
  const deletion = rpc.DeleteRangeRequest.encode({ key: utf8("k1") });
  for (let i = 0; i < 100; i++) {
    const puts = [0, 1, 2, 3].map((n) =>
      world.propose(F.Put, rpc.PutRequest.encode({ key: utf8(`k${n}`), value: new Uint8Array(180) })),
    );
    await world.world.runUntil(Promise.all([...puts, world.propose(F.DeleteRange, deletion)]));
  }
  await world.until(() => /NOSPACE/.test(world.status!.problem), "the standby names its alarm");
  world.assertOneLine();
  await restart(world, { quotaBackendBytes: 1e7 });
  const disarm = { action: rpc.AlarmAction.DEACTIVATE, memberID: world.copy.memberId, alarm: rpc.AlarmType.NOSPACE };
  await write(world, F.Alarm, rpc.AlarmRequest.encode(disarm));
  await world.untilEqual();
  assert.equal(world.status!.snapshotsCopied, 0);
});

test("a promotion refuses while the source takes writes, and bumps the revision if it is forced", async () => {
  const world = await FollowWorld.start(1);
  const writer = world.world.setRepeating(2000, () => void world.propose(F.Put, PUT));
  assert.match(String((await world.world.runUntil(world.command("promote"))).refusal), /still takes writes/);
  await assert.rejects(write(world), /read-only/);
  const forced = await world.world.runUntil(world.command("promote", { force: true }));
  writer.cancel();
  assert.deepEqual([forced.isVerified, forced.revision], [false, 10_001_000_000]);
  assert.equal(world.copy.state.store.compactRevision, 10_001_000_000);
  await write(world);
});

test("a verified promotion has the last lease and user of the source, which no watch has carried", async () => {
  const world = await FollowWorld.start(1);
  await world.request(F.AuthRoleAdd, rpc.AuthRoleAddRequest.encode({ name: "first" }));
  await world.untilEqual();
  await world.request(F.AuthRoleAdd, rpc.AuthRoleAddRequest.encode({ name: "last" }));
  await world.request(F.LeaseGrant, rpc.LeaseGrantRequest.encode({ id: 7n, ttl: 600 }));
  const promotion = await world.world.runUntil(world.command("promote"));
  assert.deepEqual(promotion, { isVerified: true, copiedRevision: 4, revision: 4, loss: "" });
  assert.deepEqual(world.copy.state.auth.roleNames(), ["first", "last"]);
  assert.equal(world.copy.state.lessor.lookup(7n)?.ttlSeconds, 600);
});

for (const isDown of [false, true])
  test(`a lease ID that is granted again gets its new TTL, ${isDown ? "within one batch" : "at once"}`, async () => {
    const world = await FollowWorld.start(1);
    for (const [i, ttl] of [5, 3600].entries()) {
      await world.request(F.LeaseGrant, rpc.LeaseGrantRequest.encode({ id: 7n, ttl }));
      await world.put("leased", "v", 7n);
      if (i === 1) break;
      await world.untilEqual();
      if (isDown) world.standby.kill();
      await world.request(F.LeaseRevoke, rpc.LeaseRevokeRequest.encode({ id: 7n }));
    }
    if (isDown) world.startStandby();
    await world.until(() => world.status?.revision === 7, "the standby has the key");
    assert.equal(world.copy.state.lessor.lookup(7n)!.ttlSeconds, 3600);
  });

test("users that a restore has changed are copied, although their revision is the same", async () => {
  const world = await FollowWorld.start(1);
  const backup = await world.backUpSource();
  await world.request(F.AuthRoleAdd, rpc.AuthRoleAddRequest.encode({ name: "old" }));
  await world.untilEqual();
  await world.world.run(1000);
  world.standby.kill();
  await world.replaceSource({ backup });
  await world.request(F.AuthRoleAdd, rpc.AuthRoleAddRequest.encode({ name: "fresh" }));
  await restart(world);
  assert.deepEqual(world.copy.state.auth.roleNames(), ["fresh"]);
});

test("a promotion lands above a source that was restored with a bump, and is down now", async () => {
  const world = await FollowWorld.start(1);
  await world.replaceSource({ backup: await world.backUpSource(), revisionBump: 30e9 });
  await stopReason(world);
  world.sources[0]!.kill();
  await restart(world);
  const { revision, loss } = await world.world.runUntil(world.command("promote"));
  assert.equal(revision, 40_001_000_000);
  assert.match(String(loss), /unreachable.*had stopped: the source was wiped or restored/);
});

test("a promotion whose caller has left changes nothing", async () => {
  const world = await FollowWorld.start(1);
  const call = new FakeCall();
  world.world.setTimer(2000, () => call.cancel());
  await world.world.runUntil(world.command("promote", { force: true }, call));
  await world.put("later", "v");
  await world.untilEqual();
});

test("a standby cannot be used as a source", async () => {
  const world = await FollowWorld.start(1);
  const { methods } = world.sources[0]!.running!;
  (methods as Map<string, GrpcMethod>).set(FOLLOW_STATUS.path, world.standby.running!.methods.get(FOLLOW_STATUS.path)!);
  await restart(world);
  assert.match(world.status!.problem, /is a standby itself/);
});

test("revisions that a frozen standby has missed are not given the time at which it woke up", async () => {
  const world = await FollowWorld.start(1);
  await world.world.run(1000);
  assert.equal(world.copy.features.source!.isLateAfter(4), false);
  world.standby.process.stop();
  await world.put("missed", "v");
  await world.world.run(8000);
  world.standby.process.continue();
  await world.untilEqual();
  await world.world.run(2000);
  assert.deepEqual(
    [4, 5].map((revision) => world.copy.features.source!.isLateAfter(revision)),
    [true, false],
  );
});
