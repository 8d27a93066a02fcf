/** Upgrades live clusters with backups from each past release. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { LiveCluster } from "./live-cluster.ts";
import { pastRelease } from "./past-releases.ts";

const options = { timeout: 1_200_000 };
/** A smaller database gets no saved index. */
const SAVED_INDEX_MEBIBYTES = 130;

test("0.1.0 upgrades and begins a continuous backup, and its snapshot is restored", options, async (t) => {
  const old = pastRelease("0.1.0");
  const live = await LiveCluster.start(t, old);
  const checkSnapshot = await live.saveSnapshot(old);
  await live.check([await live.upgrade()]);
  await checkSnapshot();
});

for (const version of ["0.2.0", "0.3.0", "0.6.0"] as const)
  test(`${version} upgrades and continues its backup`, options, async (t) => {
    const live = await LiveCluster.start(t, pastRelease(version));
    await live.check([await live.restorePoint(), await live.upgrade()]);
  });

test("0.4.0 upgrades, and the saved indexes that it wrote are loaded", options, async (t) => {
  const live = await LiveCluster.start(t, pastRelease("0.4.0"));
  await live.workload.grow(SAVED_INDEX_MEBIBYTES);
  await live.check([await live.restorePoint(), await live.upgrade()]);
  for (const member of live.cluster.members) assert.match(live.cluster.log(member), /loaded the saved index/);
});

test("0.5.0 upgrades, and its marker files become one record", options, async (t) => {
  const live = await LiveCluster.start(t, pastRelease("0.5.0"));
  const has = (name: string): boolean[] =>
    live.cluster.members.map(({ dataDir }) => existsSync(join(dataDir, "member", name)));
  const before = await live.restorePoint();
  assert.deepEqual(has("identity"), [true, true, true]);
  await live.check([before, await live.upgrade()]);
  assert.deepEqual([...has("identity"), ...has("backup-origin")], Array(6).fill(false));
  assert.deepEqual(has("record.json"), [true, true, true]);
});
