/** Each safeguard for the source, and the ordinary situation that it must not obstruct. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8, utf8Text } from "../../../src/base/bytes.ts";
import { CompactionRequest, PutRequest, TxnRequest } from "../../../src/base/proto/generated/rpc.ts";
import { writeSmallFile } from "../../../src/etcd/disk/small-file.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { FollowWorld } from "./follow-world.ts";

const putRequest = (key: string, value = "v"): Uint8Array => PutRequest.encode({ key: utf8(key), value: utf8(value) });

async function withLargeSource(bytes: number): Promise<FollowWorld> {
  const world = new FollowWorld(1);
  await world.startSources();
  for (let i = 0; i < bytes / 50_000; i++) await world.put(`large${i}`, "v".repeat(50_000));
  return world;
}

async function putMany(world: FollowWorld, count: number, keyOf = (_i: number): string => "k"): Promise<void> {
  for (let i = 0; i < count; i += 500) {
    const puts = Array.from({ length: 500 }, (_, n) => world.propose(RequestField.Put, putRequest(keyOf(i + n))));
    await world.world.runUntil(Promise.all(puts));
  }
}

const untilFollowing = (world: FollowWorld, withinMs: number): Promise<void> =>
  world.until(() => world.status?.state === "following", "the standby follows", withinMs);

test("a standby whose disk hangs gives a snapshot up after 10 s, long before its deadline", async () => {
  const world = await withLargeSource(8e6);
  world.stockBytes = 2e9;
  world.standby.disk.inject({ operations: ["write"], path: "snap/tmp", stallMs: 100_000 });
  world.bytesPerMs = 200;
  world.startStandby();
  await world.world.run(20_000);
  const { openedMs, closedMs, timeoutMs, isComplete } = world.meter.of("Snapshot")[0]!;
  assert.deepEqual([timeoutMs, isComplete], [205_000, false]);
  assert.ok(closedMs! - openedMs < 12_000);
});

test("a database that takes minutes over a slow link gets its first copy, at little more than one snapshot", async () => {
  const world = await withLargeSource(500_000);
  world.bytesPerMs = 4;
  world.startStandby();
  await untilFollowing(world, 400_000);
  const attempts = world.meter.of("Snapshot").map(({ openedMs, closedMs }) => closedMs! - openedMs);
  assert.ok(attempts.pop()! > 100_000);
  assert.ok(attempts.length <= 3 && attempts.every((ms) => ms < 10_000), String(attempts));
});

/** The deadlines of the first `count` snapshots. `disturb` runs 200 ms into each; an undisturbed one takes a second. */
async function deadlinesWith(count: number, disturb: (world: FollowWorld) => Promise<void>): Promise<number[]> {
  const world = await withLargeSource(500_000);
  world.bytesPerMs = 500;
  world.startStandby();
  for (let i = 1; i <= count; i++) {
    await world.until(() => world.meter.of("Snapshot").length === i, `snapshot ${i} begins`, 200_000);
    await world.world.run(200);
    await disturb(world);
  }
  await untilFollowing(world, 200_000);
  return world.meter.of("Snapshot").map(({ timeoutMs }) => timeoutMs!);
}

async function freeze({ standby, world }: FollowWorld, ms: number): Promise<void> {
  standby.process.stop();
  await world.run(ms);
  standby.process.continue();
  await world.run(10);
}

test("a standby that is frozen in every snapshot earns no longer deadline", async () => {
  const deadlines = await deadlinesWith(4, (world) => freeze(world, 6000));
  assert.deepEqual(deadlines, Array(5).fill(deadlines[0]));
});

test("a standby that is starved of CPU earns a longer deadline only in its third attempt", async () => {
  const [first, ...others] = await deadlinesWith(3, async (world) => {
    for (let i = 0; i < 6; i++) await freeze(world, 1000);
  });
  assert.deepEqual(
    others.map((ms) => ms > first!),
    [false, false, true],
  );
});

test("a standby asks for no snapshot that would not fit, says so, and takes it once it does", async () => {
  const world = await withLargeSource(2e6);
  world.standby.disk.capacityBytes = 2e6;
  world.startStandby();
  await world.world.run(60_000);
  assert.match(world.status!.problem, /^a snapshot needs 2\.\d MB on this member's disk, which has .* free$/);
  assert.equal(world.meter.of("Snapshot").length, 0);
  world.standby.disk.capacityBytes = Infinity;
  await untilFollowing(world, 5000);
});

test("a few restarts do not wait for the budget, a restart loop does, and a promotion never does", async () => {
  const world = await withLargeSource(50_000);
  world.stockBytes = 2e9;
  world.startStandby();
  await world.untilEqual();
  for (let i = 0; i < 4; i++) {
    world.restartStandby();
    await untilFollowing(world, 3000);
  }
  for (let i = 0; i < 20; i++) {
    world.restartStandby();
    await world.world.run(3000);
  }
  assert.ok(world.meter.of("HashKV").length <= 9);
  assert.match(world.status!.problem, /^to spare the source, the next large read waits \d+ s$/);
  await world.put("last", "v");
  assert.equal((await world.world.runUntil(world.command("promote"))).isVerified, true);
});

test("a clock that was set back by a day does not make a restart wait", async () => {
  const world = await FollowWorld.start(1);
  world.standby.kill({ clock: { wallOffsetMs: -86_400_000 } });
  world.startStandby();
  await untilFollowing(world, 3000);
});

test("a record of etcd-ts 0.4.0 has no budget and no members, and is continued without a snapshot", async () => {
  const world = await FollowWorld.start(1, { members: 3 });
  world.standby.kill();
  const { disk } = world.standby;
  const [record] = utf8Text(disk.contents("data/member/record.json")).split("\n");
  const { budget, members, ...old } = JSON.parse(record!).follow;
  assert.ok(budget && members && old.voters === 3);
  await world.world.runUntil(disk.remove("data/member/record.json"));
  await world.world.runUntil(writeSmallFile(disk, "data/member/follow.json", JSON.stringify(old)));
  await world.put("later", "v");
  world.startStandby();
  await world.untilEqual();
  assert.equal(world.status!.snapshotsCopied, 0);
});

for (const [revisions, isStock, isFrozen, snapshots] of [
  [3000, true, false, 0],
  [30_000, true, false, 1],
  [30_000, true, true, 1],
  [30_000, false, false, 0],
] as const)
  test(`a standby that was ${isFrozen ? "frozen" : "down"} for ${revisions} revisions of ${isStock ? "stock etcd" : "etcd-ts"} takes ${snapshots} snapshots`, async () => {
    const world = await FollowWorld.start(1, { isRecorded: false });
    world.stockBytes = isStock ? 0 : undefined;
    world.restartStandby();
    await world.untilEqual();
    if (isFrozen) world.standby.process.stop();
    else world.standby.kill();
    await putMany(world, revisions);
    await world.world.run(50_000);
    if (isFrozen) world.standby.process.continue();
    else world.startStandby();
    await world.untilEqual();
    assert.equal(world.status!.snapshotsCopied, snapshots);
    assert.equal(world.logged(/the copy has a gap/), snapshots);
    assert.equal(Math.max(...world.meter.backlogs) > 1000, snapshots === 0);
  });

test("a standby reads all keys once and then follows, although the source compacts many times meanwhile", async () => {
  const world = await FollowWorld.start(1, { isRecorded: false });
  await putMany(world, 4000, (i) => `key${i}`);
  await world.untilEqual();
  world.standby.kill();
  const load = world.world.setRepeating(300, () => {
    const revision = world.leader!.state.store.revision;
    void world.propose(RequestField.Put, putRequest("busy"));
    void world.propose(RequestField.Compaction, CompactionRequest.encode({ revision }));
  });
  await world.world.run(1000);
  world.meter.calls = [];
  world.bytesPerMs = 100;
  world.startStandby();
  await untilFollowing(world, 30_000);
  await world.world.run(10_000);
  load.cancel();
  await world.untilEqual();
  assert.deepEqual([world.meter.keyReads, world.meter.of("Snapshot").length], [1, 1]);
});

for (const [revisions, watches] of [
  [150, 1],
  [80, 2],
] as const)
  test(`a backlog of ${revisions} revisions that takes minutes to arrive needs ${watches} watches`, async () => {
    const world = await FollowWorld.start(1, { isRecorded: false });
    world.standby.kill();
    for (let i = 0; i < revisions; i++) await world.put(`k${i}`, "v".repeat(600_000 / revisions));
    world.meter.calls = [];
    world.bytesPerMs = 4;
    world.startStandby({ followLimits: { smallEventsMax: 128, requestBytesMax: 1e6 } });
    await world.until(() => world.status?.revisionsCopied === revisions, "it has caught up", 170_000);
    assert.equal(world.meter.backlogs.length, watches);
    await world.world.run(5000);
    assert.equal(world.meter.of("Watch").at(-1)!.timeoutMs, 45_000);
  });

test("watches are renewed without a hash, also in the middle of a revision that takes longer than one lasts", async () => {
  const followLimits = { smallEventsMax: 128, requestBytesMax: 1e6 };
  const world = await FollowWorld.start(1, { config: { followLimits } });
  await world.world.run(1000);
  world.meter.calls = [];
  world.bytesPerMs = 1;
  const success = Array.from({ length: 100 }, (_, i) => ({
    requestPut: { key: utf8(`k${i}`), value: new Uint8Array(500) },
  }));
  await world.request(RequestField.Txn, TxnRequest.encode({ success }));
  await world.untilEqual();
  await world.world.run(100_000);
  await world.put("later", "v");
  await world.untilEqual();
  assert.ok(world.meter.backlogs.length >= 3);
  assert.equal(world.meter.of("HashKV").length + world.meter.of("Snapshot").length, 0);
});
