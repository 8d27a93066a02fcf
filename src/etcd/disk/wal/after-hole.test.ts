/** Zeros in the last segment count as damage if and only if a later write proves that those bytes were synced. */

import assert from "node:assert/strict";
import { it } from "node:test";
import type { SimulatedDisk } from "../../../../test/sim/disk.ts";
import {
  ALL,
  DIRECTORY,
  entry,
  METADATA,
  opened,
  optionsOf,
  simulated,
  simulation,
  VOTE,
} from "../../../../test/support/simulated-wal.ts";
import { type Logger, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { LogRuns } from "../../../recovery/offline/salvage/log-runs.ts";
import { SegmentFiles } from "../../../recovery/offline/salvage/stored-entries.ts";
import { crc32c } from "../crc32c.ts";
import { RecordEncoder } from "./format/record-encoder.ts";
import { encodeSyncMark } from "./format/sync-mark.ts";
import { repairWal } from "./repair.ts";
import { readSegments } from "./segment-reader.ts";
import { Wal } from "./wal.ts";
import { checkStoppedLog } from "./wal-check.ts";
import type { WalOptions } from "./wal-options.ts";
import type { WalProblem } from "./wal-problem.ts";
import { readWal } from "./wal-reader.ts";

const PAGE = 4096;
const SEGMENT = 200_000;
const NO_VISITOR = { record: () => undefined };

const problemOf = (result: { ok: boolean; problem?: WalProblem }) => result.problem;
const save = (wal: Wal, index: number, bytes = 3000) =>
  wal.save({ term: 1, vote: VOTE, commit: index }, [entry(index, 1, bytes)]);

async function lastSegment(disk: SimulatedDisk) {
  const path = `${DIRECTORY}/${(await disk.list(DIRECTORY)).findLast((name) => name.endsWith(".wal"))}`;
  return { path, bytes: Buffer.from(disk.contents(path)) };
}

/** Writes a WAL with one write per entry, and a restart before the last five entries. */
async function written(options: WalOptions, count = 40) {
  let wal = await Wal.create(options, METADATA);
  for (let index = 1; index <= count; index++) {
    if (index === count - 4) {
      await wal.close();
      ({ wal } = await opened(options));
    }
    await save(wal, index);
  }
  await wal.close();
  return lastSegment(options.fileSystem as SimulatedDisk);
}

/** Reads a mock segment. `bytesNow` returns the file's contents at each read. */
function read(bytesNow: () => Buffer) {
  const file = {
    size: async () => bytesNow().length,
    read: async (into: Uint8Array, at: number) => bytesNow().copy(into, 0, at),
  };
  return readSegments([{ file, path: "" }], crc32c, NO_VISITOR);
}

const readZeroed = (bytes: Buffer, from: number, to: number) => {
  const copy = Buffer.from(bytes).fill(0, from, to);
  return read(() => copy);
};

async function zero(disk: SimulatedDisk, path: string, at: number) {
  const file = await disk.open(path, "write");
  await file.writevDurable([new Uint8Array(PAGE)], at);
  await file.close();
}

for (const [name, count, firstPage] of [
  ["the first segment", 40, 2],
  ["a later segment", 100, 0],
] as const)
  simulated(`a zeroed page or sector of ${name} is damage, up to the last writes`, async (s) => {
    const { bytes } = await written(optionsOf(s, SEGMENT), count);
    const { offset: end, problem } = await read(() => bytes);
    assert.ok(problem === undefined && end > 20 * PAGE);
    for (const size of [512, PAGE])
      for (let at = firstPage * PAGE; at + size < end - 2 * PAGE; at += size)
        assert.equal((await readZeroed(bytes, at, at + size)).problem?.kind, "damaged", `${size} bytes at ${at}`);
  });

simulated("zeros from the start of a frame are damage, although they look like the end of the WAL", async (s) => {
  const { bytes } = await written(optionsOf(s, SEGMENT));
  const { offset } = await readZeroed(bytes, 10 * PAGE, 11 * PAGE);
  const { problem } = await readZeroed(bytes, offset, 11 * PAGE);
  assert.deepEqual([problem?.kind, problem?.offset], ["damaged", offset]);
});

simulated("every reader reports the same damage, and none changes the file", async (s) => {
  const options = optionsOf(s, SEGMENT);
  const { path } = await written(options);
  const { runs } = await LogRuns.read(new SegmentFiles(s.disk), DIRECTORY);
  assert.deepEqual([runs.length, runs[0]!.entries.length, runs[0]!.commitIndex], [1, 40, 40]);
  await zero(s.disk, path, 26 * PAGE);
  const before = await lastSegment(s.disk);
  const problem = problemOf(await Wal.open(options, ALL))!;
  assert.match(`${problem.kind}: ${problem.reason}`, /^damaged: zeros in place of records that were synced/);
  assert.deepEqual(problemOf(await readWal(s.disk, DIRECTORY, ALL)), problem);
  assert.deepEqual(problemOf(await checkStoppedLog(s.disk, DIRECTORY)), problem);
  assert.deepEqual(problemOf(await repairWal(s.disk, DIRECTORY, SILENT_LOGGER)), problem);
  assert.deepEqual(await lastSegment(s.disk), before);
  const salvaged = await LogRuns.read(new SegmentFiles(s.disk), DIRECTORY);
  assert.deepEqual([salvaged.tailAfter(ALL)?.endsLog, salvaged.lastIndex], [false, 40]);
});

simulated("a WAL without sync marks (etcd's, or unsynced) is truncated at a hole with a warning", async (s) => {
  const warnings: unknown[][] = [];
  const log: Logger = { ...SILENT_LOGGER, warn: (text, fields) => warnings.push([text, Number(fields?.records) > 10]) };
  const options = { ...optionsOf(s, SEGMENT), noSync: true, log };
  const { path, bytes } = await written(options);
  await zero(s.disk, path, 10 * PAGE);
  await zero(s.disk, path, (await readZeroed(bytes, 10 * PAGE, 11 * PAGE)).offset);
  await (await opened(options)).wal.close();
  await zero(s.disk, path, 5 * PAGE);
  assert.equal(problemOf(await Wal.open(options, ALL))?.kind, "torn");
  assert.ok((await repairWal(s.disk, DIRECTORY, log)).ok);
  await (await opened(options)).wal.close();
  assert.equal(warnings.length, 2);
  for (const warning of warnings) assert.match(warning.join(), /^dropping intact WAL records.*true$/);
});

simulated(
  "sync marks inside a value prove nothing, even if copied from this WAL or with correct offsets",
  async (s) => {
    const options = optionsOf(s, SEGMENT);
    const { bytes } = await written(options, 10);
    const { offset: end, markKey } = await read(() => bytes);
    const withValue = (value: Uint8Array) => {
      // The hole covers the entry's header, so the scan for sync marks runs through its value.
      const file = Buffer.from(bytes);
      file.set(value, end + PAGE);
      return read(() => file);
    };
    const mark = (key: number) => {
      const encoder = new RecordEncoder(crc32c, 1);
      encoder.syncMark(encodeSyncMark({ offset: end + PAGE, key }));
      return encoder.take(undefined).parts[0]!;
    };
    for (const value of [bytes.subarray(0, end), mark(0), mark(markKey + 1)])
      assert.equal((await withValue(value)).problem, undefined);
    assert.equal((await withValue(mark(markKey))).problem?.kind, "damaged");
  },
);

simulated("records that a running member appends during the read are not reported as damage", async (s) => {
  const { bytes } = await written(optionsOf(s, SEGMENT));
  const earlier = Buffer.from(bytes).fill(0, 10 * PAGE);
  let reads = 0;
  const file = {
    size: async () => bytes.length,
    read: async (into: Uint8Array, at: number) => (reads++ === 0 ? earlier : bytes).copy(into, 0, at),
  };
  assert.deepEqual(await readSegments([{ file, path: "" }], crc32c, NO_VISITOR), await read(() => bytes));
});

it("power losses during writes of many saves never leave damage, and lose no acknowledged entry", async () => {
  let holes = 0;
  for (let seed = 1; seed <= 60; seed++) {
    const s = await simulation(seed);
    const { clock, random } = s;
    let { disk } = s;
    let wal = await clock.runUntil(Wal.create(optionsOf(s, 60_000), METADATA));
    for (let life = 0; life < 6; life++) {
      let acknowledged = 0;
      let next: SimulatedDisk | undefined;
      const dying = disk;
      dying.dieAt(dying.operations + 2 + random.integer(12), () => (next = dying.crash({ powerLoss: true })));
      const write = async (log: Wal) => {
        for (;;) {
          const index = log.lastIndex + 1;
          await save(log, index, random.integer(2000));
          acknowledged = Math.max(acknowledged, index);
        }
      };
      for (let writer = 0; writer < 8; writer++) write(wal).catch(assert.fail);
      await clock.runWhile(() => next === undefined);
      disk = next!;
      const { bytes } = await clock.runUntil(lastSegment(disk));
      if ((await read(() => bytes)).droppedRecords > 0) holes++;
      const repaired = await clock.runUntil(repairWal(disk, DIRECTORY, SILENT_LOGGER));
      assert.ok(repaired.ok, `seed ${seed}: ${problemOf(repaired)?.reason}`);
      ({ wal } = await clock.runUntil(opened(optionsOf(s, 60_000, disk))));
      assert.ok(wal.lastIndex >= acknowledged, `seed ${seed}`);
    }
  }
  assert.ok(holes > 20, `only ${holes} torn writes had intact records after a hole`);
});
