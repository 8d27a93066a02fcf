import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { SimulatedDisk } from "../../../../test/sim/disk.ts";
import { SeededRandom } from "../../../../test/sim/random.ts";
import { MemoryDisk } from "../../../../test/support/memory-disk.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { BoltFile } from "../../disk/bolt/bolt-file.ts";
import { databaseFileName } from "../../disk/snap/format/snapshot-file.ts";
import { Wal } from "../../disk/wal/wal.ts";
import { readWal, validSnapshotEntries } from "../../disk/wal/wal-reader.ts";
import { type Entry, EntryType, type HardState, type Snapshot } from "../../raft/types.ts";
import { MemberMetrics } from "../metrics/member-metrics.ts";
import { SnapshotFiles } from "./snapshot-files.ts";

const CONF_STATE = { voters: [1n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

/** Raft has accepted the snapshots up to this index. */
const COMMIT_INDEX = 10;

const snapshotAt = (index: number): Snapshot => ({
  data: new Uint8Array(0),
  metadata: { index, term: 1, confState: CONF_STATE },
});

const entryAt = (index: number): Entry => ({ type: EntryType.EntryNormal, term: 1, index, data: new Uint8Array(8) });

const DIRS = { root: "/data", member: "/data", snap: "/data/snap", wal: "/data/wal", db: "/data/snap/db" };

const leaderDisk = new MemoryDisk();
await BoltFile.create(await leaderDisk.open("db", "create"), 4096, []);

/** An empty database. */
async function* chunks(): AsyncGenerator<Uint8Array> {
  yield leaderDisk.contents("db");
}

/** Runs a test with the files of a new member. */
async function withFiles(
  use: (files: SnapshotFiles, wal: Wal, disk: SimulatedDisk) => Promise<void>,
  config = { maxSnapshots: 1, maxWals: 1 },
): Promise<void> {
  const clock = new SimulatedClock();
  const disk = new SimulatedDisk({ clock, random: new SeededRandom(1) });
  const run = async (): Promise<void> => {
    await disk.makeDirectory(DIRS.root);
    await disk.makeDirectory(DIRS.snap);
    const wal = await Wal.create(
      { fileSystem: disk, clock, log: SILENT_LOGGER, directory: DIRS.wal, segmentBytes: 4096 },
      new Uint8Array(1),
    );
    const files = new SnapshotFiles({
      fileSystem: disk,
      clock,
      logger: SILENT_LOGGER,
      dirs: DIRS,
      wal,
      metrics: new MemberMetrics(),
      config,
      commitIndex: () => COMMIT_INDEX,
      segmentsToKeep: async () => config.maxWals,
    });
    await use(files, wal, disk);
  };
  await clock.runUntil(run());
}

/** Writes entries up to index 10, each in a segment of its own. */
async function fillSegments(wal: Wal, disk: SimulatedDisk): Promise<void> {
  for (let index = 1; index <= 10; index++) {
    // Let the next segment be preallocated.
    for (let i = 0; i < 20; i++) await disk.stat(DIRS.wal);
    await wal.save({ term: 1, vote: 1n, commit: index }, [{ ...entryAt(index), data: new Uint8Array(3000) }]);
  }
}

/** Returns the number of snapshot files and the number of WAL segments. */
async function fileCounts(disk: SimulatedDisk): Promise<number[]> {
  const names = [...(await disk.list(DIRS.snap)), ...(await disk.list(DIRS.wal))];
  return [".snap", ".wal"].map((end) => names.filter((name) => name.endsWith(end)).length);
}

for (const [limit, left] of [
  [0, [4, 10]],
  [3, [3, 3]],
] as const)
  test(`with --max-snapshots and --max-wals of ${limit}, ${limit || "all"} files of each kind are kept`, () =>
    withFiles(
      async (files, wal, disk) => {
        await fillSegments(wal, disk);
        for (const index of [7, 8, 9, 10]) await files.save(snapshotAt(index));
        await files.purge(10);
        assert.deepEqual(await fileCounts(disk), left);
        await wal.close();
      },
      { maxSnapshots: limit, maxWals: limit },
    ));

for (const [maxWals, afterSnapshot, afterCut] of [
  [0, 10, 11],
  [4, 4, 4],
] as const)
  test(`with --max-wals of ${maxWals}, purgeSegments() acts only after a snapshot or a new segment`, (t) =>
    withFiles(
      async (files, wal, disk) => {
        const segmentsAfterPurge = async () => {
          await files.purgeSegments();
          return (await fileCounts(disk))[1];
        };
        await fillSegments(wal, disk);
        assert.equal(await segmentsAfterPurge(), 10, "a start needs all of them");
        await files.save(snapshotAt(10));
        assert.equal(await segmentsAfterPurge(), afterSnapshot);
        await wal.save({ term: 1, vote: 1n, commit: 11 }, [{ ...entryAt(11), data: new Uint8Array(3000) }]);
        assert.equal(await segmentsAfterPurge(), afterCut);
        const list = t.mock.method(disk, "list");
        await files.purgeSegments();
        assert.equal(list.mock.callCount(), 0);
        await wal.close();
      },
      { maxSnapshots: 1, maxWals },
    ));

test("no segment is removed for a local snapshot whose record has not reached the WAL", () =>
  withFiles(async (files, wal, disk) => {
    await fillSegments(wal, disk);
    disk.inject({ operations: ["write"], path: DIRS.wal, code: "EIO" });
    await assert.rejects(files.save(snapshotAt(10)));
    assert.equal(await files.freeDiskSpace(), false);
    await wal.close();
  }));

test("a saved snapshot from the leader is valid on disk, and the segments before it may be removed", () =>
  withFiles(async (files, wal, disk) => {
    await fillSegments(wal, disk);
    await files.saveReceived(snapshotAt(20), { term: 1, vote: 1n, commit: 20 }, []);
    await files.purge(10);
    assert.deepEqual(await fileCounts(disk), [1, 1]);
    const known = await validSnapshotEntries(disk, DIRS.wal);
    assert.equal(known.ok && known.snapshots.at(-1)?.index, 20);
    await wal.close();
  }));

test("a local snapshot that is saved late is not recorded after a newer snapshot from the leader", () =>
  withFiles(async (files, wal, disk) => {
    await wal.save({ term: 1, vote: 1n, commit: 2 }, [entryAt(1), entryAt(2)]);
    await files.saveReceived(snapshotAt(10), { term: 1, vote: 1n, commit: 10 }, []);
    await files.save(snapshotAt(2));
    await wal.save({ term: 1, vote: 1n, commit: 11 }, [entryAt(11)]);
    await wal.close();
    const known = await validSnapshotEntries(disk, DIRS.wal);
    assert.equal(known.ok && known.snapshots.at(-1)?.index, 10, "etcd starts from the last one");
    const read = await readWal(disk, DIRS.wal, { index: 10, term: 1 });
    assert.deepEqual(read.ok && read.contents.entries.map(({ index }) => index), [11]);
  }));

test("a snapshot from the leader becomes valid before the entries that came with it, so a torn write leaves no gap", (t) =>
  withFiles(async (files, wal, disk) => {
    await wal.save({ term: 1, vote: 1n, commit: 2 }, [entryAt(1), entryAt(2)]);
    const save = wal.save.bind(wal);
    // The first entry is the last record that reaches the disk.
    t.mock.method(wal, "save", (state: HardState, entries: Entry[]) =>
      entries.length === 0 ? save(state, []) : save(undefined, entries.slice(0, 1)),
    );
    await files.saveReceived(snapshotAt(10), { term: 1, vote: 1n, commit: 12 }, [entryAt(11), entryAt(12)]);
    await wal.close();
    const known = await validSnapshotEntries(disk, DIRS.wal);
    assert.ok(known.ok);
    const read = await readWal(disk, DIRS.wal, known.snapshots.at(-1)!);
    assert.deepEqual(read.ok ? read.contents.entries.map(({ index }) => index) : read.problem.kind, [11]);
    assert.equal(read.ok && read.contents.hardState?.commit, 10);
  }));

test("a queued snapshot from the leader leaves no file if the member has stopped", () =>
  withFiles(async (files, wal, disk) => {
    await files.close();
    await assert.rejects(files.saveReceived(snapshotAt(10), undefined, []));
    assert.deepEqual(await disk.list(DIRS.snap), []);
    await wal.close();
  }));

test("received databases are kept until they are installed, however many there are, since a slow disk may delay the first", () =>
  withFiles(async (files, wal, disk) => {
    for (const index of [5, 7, 9]) await files.databases.receive(index, chunks());
    await files.purge(3);
    assert.deepEqual(await disk.list(DIRS.snap), [5, 7, 9].map(databaseFileName));
    await files.purge(8);
    assert.deepEqual(await disk.list(DIRS.snap), [databaseFileName(9)]);
    await wal.close();
  }));

test("received databases older than a local snapshot are removed, and newer ones are kept", () =>
  withFiles(async (files, wal, disk) => {
    for (const index of [5, 9]) await files.databases.receive(index, chunks());
    await wal.save({ term: 1, vote: 1n, commit: 7 }, [1, 2, 3, 4, 5, 6, 7].map(entryAt));
    await files.save(snapshotAt(7));
    const databases = (await disk.list(DIRS.snap)).filter((name) => name.endsWith(".snap.db"));
    assert.deepEqual(databases, [databaseFileName(9)]);
    await wal.close();
  }));

test("a database is rejected while the WAL waits for disk space, because its installation would wait for that write", (t) =>
  withFiles(async (files, wal, disk) => {
    disk.inject({ operations: ["write"], path: DIRS.wal, code: "ENOSPC" });
    const saved = wal.save({ term: 1, vote: 1n, commit: 1 }, [entryAt(1)]);
    while (!wal.isWaitingForSpace) await disk.stat(DIRS.wal);
    const freeDiskSpace = t.mock.method(files, "freeDiskSpace");
    await assert.rejects(files.databases.receive(5, chunks()), /the log waits for room/);
    assert.equal(freeDiskSpace.mock.callCount(), 1);
    assert.deepEqual(await disk.list(DIRS.snap), []);
    await saved;
    await files.databases.receive(5, chunks());
    await wal.close();
  }));

test("a database that Raft did not accept is removed when the next arrives, but not one that Raft has yet to see", () =>
  withFiles(async (files, wal, disk) => {
    disk.inject({ operations: ["syncDirectory"], path: DIRS.snap, stallMs: 100 });
    const slow = files.databases.receive(11, chunks());
    while (!(await disk.list(DIRS.snap)).includes(databaseFileName(11)));
    await Promise.all([slow, files.databases.receive(12, chunks())]);
    assert.deepEqual(await disk.list(DIRS.snap), [11, 12].map(databaseFileName));
    await files.databases.receive(13, chunks());
    assert.deepEqual(await disk.list(DIRS.snap), [databaseFileName(13)]);
    await wal.close();
  }));

test("the database of the last snapshot that Raft accepted is kept when the next arrives", () =>
  withFiles(async (files, wal, disk) => {
    const indexes = [COMMIT_INDEX, COMMIT_INDEX + 1];
    for (const index of indexes) await files.databases.receive(index, chunks());
    assert.deepEqual(await disk.list(DIRS.snap), indexes.map(databaseFileName));
    await wal.close();
  }));
