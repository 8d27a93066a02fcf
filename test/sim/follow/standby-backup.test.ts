/** What the archive of a standby says about its outages and its source's version. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { DowngradeInfoSetRequest } from "../../../src/base/proto/generated/membership.ts";
import { CompactionRequest } from "../../../src/base/proto/generated/rpc.ts";
import { ReplayedDatabase } from "../../../src/etcd/member/bootstrap/replayed-database.ts";
import { RequestField } from "../../../src/etcd/state/apply/raft-request.ts";
import { loadStorageVersion } from "../../../src/etcd/state/version/storage-version.ts";
import { listArchive } from "../../../src/recovery/backup/archive/catalog.ts";
import { withOutages } from "../../../src/recovery/backup/archive/outages.ts";
import { openBase, replayLog } from "../../../src/recovery/backup/restore/log-replay.ts";
import { FollowWorld } from "./follow-world.ts";

/**
 * Cuts the standby off while the source writes, and returns the listing, and the periods that hold the time of a write.
 */
async function afterOutage(during: (world: FollowWorld) => Promise<void>) {
  const world = await FollowWorld.start(1, { ships: true });
  await world.world.run(5000);
  world.isCut = true;
  await world.world.run(4000);
  for (const key of ["x", "y", "z"]) await world.put(key, "missed");
  const writtenMs = world.world.wallNow();
  await world.world.run(20_000);
  await during(world);
  await world.world.run(20_000);
  world.isCut = false;
  await world.untilEqual();
  await world.world.run(5000);
  await world.put("later", "1");
  await world.world.run(10_000);
  const history = await withOutages(world.archive, (await listArchive(world.archive)).histories[0]!);
  assert.deepEqual(history.problems, []);
  const covering = history.periods.filter(({ from, to }) => from.timeMs <= writtenMs && writtenMs <= to.timeMs);
  const [periods, outages] = [history.periods, history.outages ?? []].map((each) =>
    each.map(({ from, to }) => `${from.revision}-${to.revision}`),
  );
  return { covering, periods, outages };
}

async function restart(world: FollowWorld): Promise<void> {
  world.restartStandby();
}

test("the time in which a standby was cut off is an outage, with or without a restart", async () => {
  for (const during of [async () => undefined, restart])
    assert.deepEqual(await afterOutage(during), { covering: [], periods: ["4-4", "7-8"], outages: ["4-7"] });
});

test("a restart before a gap does not make the time since the last copied revision restorable", async () => {
  const { covering, periods } = await afterOutage(async (world) => {
    await world.request(RequestField.Compaction, CompactionRequest.encode({ revision: 7 }));
    await restart(world);
  });
  assert.deepEqual([covering, periods], [[], ["4-4", "7-8"]]);
});

test("an idle source does not count as an outage", async () => {
  const world = await FollowWorld.start(1, { ships: true });
  await world.world.run(100_000);
  await world.put("a", "second");
  await world.world.run(5000);
  const history = await withOutages(world.archive, (await listArchive(world.archive)).histories[0]!);
  assert.deepEqual([history.periods.length, history.outages], [1, undefined]);
});

test("after a downgrade of the source, the copy and a replay of its archive have the older version", async () => {
  const world = await FollowWorld.start(1, { ships: true });
  await world.world.run(15_000);
  await world.request(RequestField.DowngradeInfoSet, DowngradeInfoSetRequest.encode({ enabled: true, ver: "3.6.0" }));
  await world.until(() => world.copy.state.versions().storage === "3.6.0", "the copy is downgraded");
  await world.world.run(5000);
  const { id, bases, end } = (await listArchive(world.archive)).histories[0]!;
  const { disk, logger } = world.standby;
  const environment = { fileSystem: disk, clock: world.world, logger, resolve: async () => "10.0.0.1" };
  const replay = async (): Promise<(number | undefined)[]> => {
    const database = await openBase(environment, world.archive, bases[0]!, "replayed.db", {});
    const before = loadStorageVersion(database.backend);
    await replayLog(world.archive, database, { history: id, base: bases[0]!, untilIndex: end.index });
    await database.close();
    const reopened = await ReplayedDatabase.open(environment, "replayed.db");
    return [before?.minor, loadStorageVersion(reopened.backend)?.minor];
  };
  let minors: unknown;
  const replayed = replay().then((found) => (minors = found));
  // Unpacking runs outside the simulated clock.
  while (minors === undefined)
    await Promise.race([replayed, world.world.run(10).then(() => new Promise(setImmediate))]);
  assert.deepEqual(minors, [7, 6]);
});
