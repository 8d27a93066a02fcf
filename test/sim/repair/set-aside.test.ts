/** Setting data aside loses nothing at any crash, and keeps a bounded number of copies. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { dataDir, makeDurableDirectory } from "../../../src/etcd/disk/data-dir.ts";
import { readSmallFile, writeSmallFile } from "../../../src/etcd/disk/small-file.ts";
import { readMarker } from "../../../src/recovery/markers/marker-file.ts";
import { finishSettingAside, setDataAside } from "../../../src/start/join/set-aside.ts";
import { SimulatedClock } from "../clock.ts";
import { SimulatedDisk } from "../disk.ts";
import { SeededRandom } from "../random.ts";

const FORMER = { clusterId: 1n, memberId: 2n, peerUrls: [] };
const config = { dataDir: "data", walDir: "log" };
const dirs = dataDir(config.dataDir, config.walDir);
const FILES = ["data/member/snap/db", "log/0.wal", "log/1.wal"];
const ASIDE = ["data/set-aside/1/member/snap/db", "log/set-aside/1/0.wal", "log/set-aside/1/1.wal"];

async function fillDisk(disk: SimulatedDisk): Promise<void> {
  for (const folder of ["data/member/snap", "log"]) await makeDurableDirectory(disk, folder);
  for (const path of FILES) await writeSmallFile(disk, path, path);
}

/** Resolves when the work has finished, or its disk has died. */
async function run<T>(clock: SimulatedClock, work: Promise<T>, isDead = () => false): Promise<T | undefined> {
  let isSettled = false;
  const settle = (): void => {
    isSettled = true;
  };
  work.then(settle, settle);
  const ticks = clock.setRepeating(10, () => undefined);
  await clock.runWhile(() => !isSettled && !isDead());
  ticks.cancel();
  return isSettled ? work : undefined;
}

test("after a crash at any step, the data is whole in its old place or in the new one", async () => {
  const places = new Set<string>();
  for (let operation = 1, isDead = true; isDead; operation++) {
    const clock = new SimulatedClock();
    const before = new SimulatedDisk({ clock, random: new SeededRandom(operation) });
    await run(clock, fillDisk(before));
    isDead = false;
    before.dieAt(before.operations + operation, () => {
      isDead = true;
    });
    await run(clock, setDataAside({ fileSystem: before, config, dirs }, "rejoin", FORMER), () => isDead);
    const disk = before.crash({ powerLoss: operation % 3 > 0 });
    const location = { fileSystem: disk, config, dirs };
    const record = (await run(clock, readMarker(location, "aside")))!.value;
    if (record?.isMoving === true) await run(clock, finishSettingAside(location, record));
    const found = await run(clock, Promise.all([...FILES, ...ASIDE].map((path) => readSmallFile(disk, path))));
    const none = FILES.map(() => undefined);
    const isMoved = found![0] === undefined;
    assert.deepEqual(found, isMoved ? [...none, ...FILES] : [...FILES, ...none], `operation ${operation}`);
    places.add(isMoved ? "new" : "old");
  }
  assert.equal(places.size, 2);
});

test("a fourth copy is refused unless the operator has reset a standby, and so is data that a process has locked", async () => {
  const clock = new SimulatedClock();
  const disk = new SimulatedDisk({ clock, random: new SeededRandom(1) });
  const setAside = () => setDataAside({ fileSystem: disk, config, dirs }, "rejoin", FORMER);
  const story = async (): Promise<void> => {
    await fillDisk(disk);
    const file = await disk.open(FILES[0]!, "write");
    await file.lock();
    await assert.rejects(setAside(), /locked/);
    await file.close();
    for (const number of [1, 2, 3]) {
      assert.equal(await setAside(), `data/set-aside/${number}`);
      await fillDisk(disk);
    }
    await assert.rejects(setAside(), /3 times.*rm -rf .*data.set-aside.1.*log.set-aside.1/);
    for (const path of [...FILES, ...ASIDE]) assert.ok(await disk.stat(path), path);
    for (const number of [1, 2, 3, 4])
      assert.equal(await setDataAside({ fileSystem: disk, config, dirs }, "reset"), `data/set-aside/reset-${number}`);
  };
  await run(clock, story());
});
