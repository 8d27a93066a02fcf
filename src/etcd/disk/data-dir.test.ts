import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../test/sim/clock.ts";
import { SimulatedDisk } from "../../../test/sim/disk.ts";
import { SeededRandom } from "../../../test/sim/random.ts";
import { SILENT_LOGGER } from "../../base/io/logger.ts";
import { removeLeftovers } from "./bolt/database-path.ts";
import { dataDir, prepareDataDir, removeUnfinished } from "./data-dir.ts";

test("a new member's directories survive a power loss, including the parents of --wal-dir", async () => {
  const dirs = dataDir("/disks/one/etcd", "/disks/two/etcd/wal");
  for (let seed = 1; seed <= 20; seed++) {
    const clock = new SimulatedClock();
    const disk = new SimulatedDisk({ clock, random: new SeededRandom(seed) });
    await clock.runUntil(prepareDataDir(disk, dirs, SILENT_LOGGER));
    const after = disk.crash();
    for (const path of [dirs.snap, "/disks/two/etcd"])
      assert.equal((await clock.runUntil(after.stat(path)))?.isDirectory, true, `${path}, seed ${seed}`);
  }
});

test("directories created by a killed first start survive a power loss, also if the WAL directory already existed", async () => {
  const dirs = dataDir("/disks/one/etcd", "/disks/two");
  for (let seed = 0; seed < 800; seed++) {
    const operation = 1 + (seed % 40);
    const clock = new SimulatedClock();
    let disk = new SimulatedDisk({ clock, random: new SeededRandom(seed) });
    await clock.runUntil(
      disk.makeDirectory(dirs.wal).then(() => Promise.all(["/", "/disks"].map((path) => disk.syncDirectory(path)))),
    );
    disk.dieAt(disk.operations + operation, () => undefined);
    prepareDataDir(disk, dirs, SILENT_LOGGER).catch(assert.fail);
    await clock.run(1000);
    disk = disk.crash({ powerLoss: false });
    await clock.runUntil(prepareDataDir(disk, dirs, SILENT_LOGGER));
    const found = await clock.runUntil(disk.crash().stat(dirs.snap));
    assert.equal(found?.isDirectory, true, `killed at operation ${operation}, seed ${seed}`);
  }
});

test("directories that are named like temporary files are kept, and do not prevent startup", async () => {
  const dirs = dataDir("/etcd", "");
  const clock = new SimulatedClock();
  const disk = new SimulatedDisk({ clock, random: new SeededRandom(1) });
  for (const name of ["db.tmp.old", "tmp"]) await clock.runUntil(disk.makeDirectory(`${dirs.snap}/${name}`));
  for (const name of ["db.tmp.1", "tmp1"]) await clock.runUntil(disk.open(`${dirs.snap}/${name}`, "create"));
  await clock.runUntil(removeLeftovers(disk, dirs.db));
  await clock.runUntil(removeUnfinished(disk, dirs));
  assert.deepEqual(await clock.runUntil(disk.list(dirs.snap)), ["db.tmp.old", "tmp"]);
});

test("startup removes neither a complete snapshot nor a received database that is yet to be installed", async () => {
  const dirs = dataDir("/etcd", "");
  const clock = new SimulatedClock();
  const disk = new SimulatedDisk({ clock, random: new SeededRandom(1) });
  const complete = ["0000000000000002-0000000000000009.snap", "0000000000000009.snap.db"];
  await clock.runUntil(disk.makeDirectory(dirs.snap));
  for (const name of [...complete, `${complete[0]}.tmp`])
    await clock.runUntil(disk.open(`${dirs.snap}/${name}`, "create"));
  await clock.runUntil(removeUnfinished(disk, dirs));
  assert.deepEqual(await clock.runUntil(disk.list(dirs.snap)), complete);
});
