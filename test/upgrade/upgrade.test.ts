/** Upgrades live clusters with backups from each past release, and rolls them back. Run by `npm run test:upgrade`. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { LiveCluster } from "./live-cluster.ts";
import { pastRelease, THIS_TREE } from "./past-releases.ts";

const options = { timeout: 1_200_000 };
/** A smaller database gets no saved index. */
const SAVED_INDEX_MEBIBYTES = 130;

test("0.1.0 upgrades and begins a continuous backup, and its snapshot is restored", options, async (t) => {
  const old = pastRelease("0.1.0");
  const live = await LiveCluster.start(t, old);
  const checkSnapshot = await live.saveSnapshot(old);
  await live.check(THIS_TREE, [await live.replaceAll(THIS_TREE)]);
  await checkSnapshot();
});

test("0.2.0 upgrades and continues its backup", options, async (t) => {
  const live = await LiveCluster.start(t, pastRelease("0.2.0"));
  await live.check(THIS_TREE, [await live.restorePoint(), await live.replaceAll(THIS_TREE)]);
});

test("0.3.0 upgrades, rolls back past saved indexes and a kill, and upgrades again", options, async (t) => {
  const old = pastRelease("0.3.0");
  const live = await LiveCluster.start(t, old);
  const { cluster } = live;
  const hasSavedIndex = (): boolean[] =>
    cluster.members.map(({ dataDir }) => existsSync(join(dataDir, "member/saved-index")));
  await live.check(THIS_TREE, [await live.restorePoint(), await live.replaceAll(THIS_TREE)]);

  await live.workload.grow(SAVED_INDEX_MEBIBYTES);
  const upgraded = await live.restorePoint();
  const rollingBack = await live.replaceAll(old, "SIGKILL");
  assert.deepEqual(hasSavedIndex(), [true, true, false]);
  await live.check(old, [upgraded, rollingBack]);

  const rolledBack = await live.restorePoint();
  const upgradingAgain = await live.replaceAll(THIS_TREE);
  for (const member of cluster.members.slice(0, 2))
    assert.match(cluster.log(member), /the saved index is ignored.*the database has changed/);
  assert.deepEqual(hasSavedIndex(), [false, false, false]);
  await live.check(THIS_TREE, [rollingBack, rolledBack, upgradingAgain]);
});

test("0.4.0 upgrades, and the saved indexes that it wrote are loaded", options, async (t) => {
  const live = await LiveCluster.start(t, pastRelease("0.4.0"));
  await live.workload.grow(SAVED_INDEX_MEBIBYTES);
  await live.check(THIS_TREE, [await live.restorePoint(), await live.replaceAll(THIS_TREE)]);
  for (const member of live.cluster.members) assert.match(live.cluster.log(member), /loaded the saved index/);
});

test("0.5.0 upgrades, its marker files become one record, and that outlasts a rollback", options, async (t) => {
  const old = pastRelease("0.5.0");
  const live = await LiveCluster.start(t, old);
  const has = (name: string): boolean[] =>
    live.cluster.members.map(({ dataDir }) => existsSync(join(dataDir, "member", name)));
  for (let round = 0; round < 2; round++) {
    const before = await live.restorePoint();
    assert.deepEqual(has("identity"), [true, true, true]);
    await live.check(THIS_TREE, [before, await live.replaceAll(THIS_TREE)]);
    assert.deepEqual([...has("identity"), ...has("backup-origin")], Array(6).fill(false));
    assert.deepEqual(has("record.json"), [true, true, true]);
    if (round === 0) await live.replaceAll(old, "SIGKILL");
  }
});

for (const version of ["0.3.0", "0.4.0"] as const)
  test(`a cluster and an archive that this tree created roll back to ${version}`, options, async (t) => {
    const old = pastRelease(version);
    const live = await LiveCluster.start(t, THIS_TREE);
    await live.check(old, [await live.restorePoint(), await live.replaceAll(old, "SIGKILL")]);
  });
