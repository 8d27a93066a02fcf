/** Backup lineages and wrong clocks, in specific situations. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { listArchive } from "../../src/recovery/backup/archive/catalog.ts";
import { HistoryChoiceError } from "../../src/recovery/backup/restore/history-choice.ts";
import type { RestoreTarget } from "../../src/recovery/backup/restore/restore-plan.ts";
import { LineageWorld, RETENTION_MS } from "./lineage-world.ts";
import { ShippingCluster } from "./shipping-cluster.ts";

const DAY_MS = 86_400_000;
const RIVAL = /does not continue the other data/;

/** A stopped cluster with two writes. */
async function firstLife() {
  const world = new LineageWorld(1);
  await world.start();
  const first = await world.write();
  const last = await world.write();
  return { world, first, last, volume: await world.stop() };
}

async function candidates(world: LineageWorld, target: RestoreTarget = {}): Promise<string[]> {
  const error = await world.plan(target).catch((reason: unknown) => reason);
  assert.ok(error instanceof HistoryChoiceError, "the restore asks for a choice");
  return error.candidates.map(({ id }) => id);
}

async function planned(world: LineageWorld, target: RestoreTarget = {}) {
  const { history, point, warnings } = await world.plan(target);
  return { history: history.id, revision: point.revision, warnings };
}

const exactly = ({ history, revision }: { history: string; revision: number }) => ({ history, revision, warnings: [] });

test("after an empty restart the member says so, and only times from before it restore without a choice", async () => {
  const { world, first, last } = await firstLife();
  await world.start();
  assert.deepEqual([world.backup.lineage.rivals, world.logged(RIVAL)], [[last.history], 1]);
  const empty = await world.write();
  assert.deepEqual(await candidates(world), [last.history, empty.history]);
  await world.write();
  await candidates(world, { timeMs: empty.timeMs + 100 });
  const before = await planned(world, { timeMs: first.timeMs + 100 });
  assert.deepEqual([before.history, before.revision], [first.history, first.revision]);
  assert.match(before.warnings.join(), /do not continue each other/);

  await world.choose(empty.history);
  await world.world.run(2000);
  assert.deepEqual(world.backup.lineage.rivals, []);
  await world.stop();
  await world.choose(last.history);
  assert.deepEqual(await planned(world), exactly(last));
  await candidates(world, { timeMs: empty.timeMs + 100 });
});

test("an empty cluster that outgrows the old one during a store outage is not mistaken for its successor", async () => {
  const { world, last } = await firstLife();
  const config = { walSegmentBytes: 2000, snapshotCount: 5, snapshotCatchupEntries: 1 };
  world.isStoreAway = true;
  await world.start(undefined, config);
  for (let i = 0; i < 60; i++) await world.write();
  await world.start(await world.stop(), config);
  world.isStoreAway = false;
  await world.world.run(3000);
  assert.deepEqual(await candidates(world), [last.history, world.backup.lineage.history]);
});

test("a restored cluster is the newest whatever its clock says, also after a history between is deleted", async () => {
  const { world } = await firstLife();
  const ends = [];
  for (const days of [-30, -60]) {
    world.setClock(days * DAY_MS);
    await world.start(await world.restore());
    ends.push(await world.write());
    await world.stop();
    assert.deepEqual(await planned(world), exactly(ends.at(-1)!));
  }
  for (const key of world.objects.keys()) if (key.includes(ends[0]!.history)) world.objects.delete(key);
  assert.deepEqual(await planned(world), exactly(ends[1]!));
  assert.equal(world.logged(RIVAL), 0);
});

test("an old volume that returns is reported, and a choice holds until the other lineage changes a key", async () => {
  const { world, last, volume } = await firstLife();
  await world.start(await world.restore());
  const restored = await world.write();
  await world.stop();
  await world.start(volume);
  assert.deepEqual(world.backup.lineage, { history: last.history, rivals: [restored.history] });
  assert.deepEqual(await candidates(world), [last.history, restored.history]);
  await world.choose(restored.history);
  await world.world.run(5000);
  assert.deepEqual(await planned(world), exactly(restored));
  await world.write();
  assert.deepEqual(await candidates(world), [last.history, restored.history]);
});

test("writes between a restore and its start are a fork, unless the restore went back on purpose", async () => {
  for (const isRewind of [false, true]) {
    const { world, first, volume } = await firstLife();
    const restored = await world.restore(isRewind ? { revision: first.revision } : {});
    await world.start(volume);
    await world.write();
    await world.stop();
    await world.start(restored);
    const write = await world.write();
    if (isRewind) assert.deepEqual(await planned(world), exactly(write));
    else assert.deepEqual(await candidates(world), [first.history, write.history]);
  }
});

test("--force-new-cluster continues its own history, and warns if the archive had more", async () => {
  const { world, last, volume } = await firstLife();
  await world.start(volume, { forceNewCluster: true });
  const forced = await world.write();
  const older = await world.stop();
  assert.notEqual(forced.history, last.history);
  assert.deepEqual(await planned(world), exactly(forced));
  await world.start(older);
  await world.write();
  await world.stop();
  await world.start(older, { forceNewCluster: true });
  const { history } = await world.write();
  const plan = await planned(world);
  assert.equal(plan.history, history);
  assert.match(plan.warnings.join(), new RegExp(`set back after .* the earlier backup ${forced.history} has`));
});

test("a damaged choice leads to a refusal, not to the state that it had set aside", async () => {
  const { world, last } = await firstLife();
  await world.start(await world.restore());
  const { history } = await world.write();
  await world.stop();
  await world.choose(last.history);
  const key = [...world.objects.keys()].find((each) => each.includes(`${last.history}/lineage/`))!;
  world.objects.get(key)![100]! ^= 1;
  assert.deepEqual(await candidates(world), [last.history, history]);
});

for (const days of [365, -365])
  test(`times recover after the clock was off by ${days} days for three seconds`, async () => {
    const world = new LineageWorld(1);
    await world.start();
    const before = await world.write();
    await world.world.run(2500);
    world.setClock(days * DAY_MS);
    const during = await world.write();
    await world.world.run(2500);
    world.setClock(0);
    // No write follows, and the metric still recovers.
    await world.world.run(1000);
    assert.ok(Math.abs(world.backup.restorableMs - world.world.wallNow()) < 1000);
    const after = await world.write();
    await world.write();
    assert.deepEqual([world.backup.clockJumpsTotal, world.logged(/wall clock jumped/)], [2, 2]);
    for (const write of [before, after])
      assert.deepEqual(await planned(world, { timeMs: write.timeMs + 100 }), exactly(write));
    const uncertain = await planned(world, { timeMs: during.timeMs + 100 });
    assert.equal(uncertain.revision, before.revision);
    assert.match(uncertain.warnings.join(), /the clock jumped/);
    assert.equal((await listArchive(world.archive)).histories[0]!.clockSteps.length, 1);
  });

for (const days of [365, -365])
  test(`a time that a clock skipped when it was off by ${days} days is refused`, async () => {
    const world = new LineageWorld(1);
    await world.start();
    await world.write();
    await world.world.run(2500);
    world.setClock(days * DAY_MS);
    await world.write();
    await world.world.run(2500);
    world.setClock(0);
    await world.world.run(1000);
    const last = await world.write();
    await world.stop();
    const timeMs = last.timeMs + Math.sign(days) * DAY_MS;
    await assert.rejects(world.plan({ timeMs }), /cannot be restored.*the clock went back/s);
    assert.deepEqual(await planned(world), exactly(last));
  });

test("a time that the clock showed twice is refused, with the revisions to choose from", async () => {
  const world = new LineageWorld(1);
  await world.start(undefined, { backupRetentionMs: 0 });
  const first = await world.write();
  await world.world.run(15_000);
  const second = await world.write();
  world.setClock(-20_000);
  await world.world.run(25_000);
  const choices = new RegExp(`--to-revision=${first.revision}\n  --to-revision=${second.revision}$`);
  await assert.rejects(world.plan({ timeMs: first.timeMs + 5000 }), choices);
});

test("a clock that was ahead does not hide a backup that stopped before it was corrected", async () => {
  const world = new LineageWorld(1);
  await world.start();
  world.setClock(365 * DAY_MS);
  const { timeMs } = await world.write();
  world.isStoreAway = true;
  world.setClock(0);
  await world.world.run(30_000);
  assert.ok(Math.abs(world.backup.restorableMs - timeMs) < 1000);
});

test("a start with a clock that is a month ahead removes nothing, and retention goes on across restarts", async () => {
  const { world, first, volume } = await firstLife();
  const oldest = async () => (await listArchive(world.archive)).histories[0]!.periods[0]!.from.revision;
  world.setClock(30 * DAY_MS);
  await world.start(volume);
  await world.world.run(5000);
  assert.ok((await oldest()) < first.revision);
  world.setClock(0);
  const endMs = world.world.wallNow() + 4 * RETENTION_MS;
  while (world.world.wallNow() < endMs) {
    await world.start(await world.stop());
    await world.write();
    await world.assertWindow();
  }
  assert.ok((await oldest()) > first.revision);
});

test("a member whose clock is a year ahead leaves no lasting trace when another one takes over", async () => {
  const shipping = await ShippingCluster.start({ members: 3, config: { backupRetentionMs: 60_000 } });
  const { cluster } = shipping;
  await shipping.write(20);
  const ahead = shipping.shippers[0]!;
  ahead.process.jumpWall(365 * DAY_MS);
  await shipping.write(60);
  cluster.crash(ahead, true);
  await cluster.run(12_000);
  await shipping.write(20);
  await cluster.run(3000);
  const { revision } = shipping;
  const timeMs = cluster.world.wallNow();
  await cluster.run(3000);
  await shipping.write(20);
  await cluster.run(2000);
  assert.ok(Math.abs(shipping.restorableMs - cluster.world.wallNow()) < 5000);
  const reached = await shipping.restore({ timeMs });
  assert.deepEqual([reached.revision, reached.warnings], [revision, []]);
  await shipping.verified();
  await shipping.assertExact(2);
});

test("an empty cluster that started while the archive was unmounted is no successor when the archive returns", async () => {
  const { world, last } = await firstLife();
  const unmounted = new Map(world.objects);
  world.objects.clear();
  await world.start();
  for (let i = 0; i < 5; i++) await world.write();
  await world.world.run(30_000);
  world.objects.clear();
  for (const [key, bytes] of unmounted) world.objects.set(key, bytes);
  await world.write();
  await world.world.run(3000);
  assert.deepEqual(world.backup.lineage.rivals, [last.history]);
  assert.deepEqual(await candidates(world), [last.history, world.backup.lineage.history]);
});
