/** Tests reopening a WAL: which problems are rejected, which are repaired, and where it resumes. */
import assert from "node:assert/strict";
import { describe } from "node:test";
import type { SimulatedDisk } from "../../../../test/sim/disk.ts";
import {
  ALL,
  CONF_STATE,
  contentsOf,
  DIRECTORY,
  entries,
  entry,
  METADATA,
  opened,
  optionsOf,
  type Simulation,
  simulated,
  VOTE,
} from "../../../../test/support/simulated-wal.ts";
import { sleep } from "../../../base/io/clock.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { segmentFileName } from "./format/file-name.ts";
import { newestSnapshotEntry } from "./newest-snapshot.ts";
import { repairWal } from "./repair.ts";
import { Wal, type WalOpenResult } from "./wal.ts";

const FIRST = `${DIRECTORY}/${segmentFileName(0, 0)}`;
const STATE = { term: 1, vote: VOTE, commit: 3 };

/** Writes and closes a WAL with three 1000-byte entries. A fourth would not fit in their segment. */
async function closedLog(s: Simulation): Promise<void> {
  const wal = await Wal.create(optionsOf(s), METADATA);
  await wal.save(STATE, entries(1, 3, 1, 1000));
  await wal.close();
}

/** Saves entry 4, which starts the second segment. */
async function rotate(s: Simulation, wal: Wal): Promise<void> {
  await sleep(s.clock, 100);
  await wal.save(undefined, [entry(4, 1, 1000)]);
  assert.ok((await s.disk.list(DIRECTORY)).includes(segmentFileName(1, 4)));
}

async function overwrite(s: Simulation, path: string, bytes: Uint8Array, position: number): Promise<void> {
  const file = await s.disk.open(path, "write");
  await file.writevDurable([bytes], position);
  await file.close();
  await s.disk.syncDirectory(DIRECTORY);
}

/** Returns ten of the disk states that a power failure at this moment could leave. */
function afterPowerFailures(s: Simulation): SimulatedDisk[] {
  return Array.from({ length: 10 }, () => s.disk.crash());
}

const problemOf = (result: WalOpenResult): string | undefined => (result.ok ? undefined : result.problem.kind);

describe("a reopened WAL", () => {
  simulated("is reported as short even if it lacks only the last applied entry", async (s) => {
    await closedLog(s);
    const open = (index: number): Promise<WalOpenResult> =>
      Wal.open(optionsOf(s), ALL, { index, isRequired: () => true });
    assert.equal(problemOf(await open(4)), "short");
    assert.equal(problemOf(await open(3)), undefined);
  });

  simulated("is rejected if it has no record of the requested snapshot", async (s) => {
    await closedLog(s);
    assert.equal(problemOf(await Wal.open(optionsOf(s), { index: 2, term: 1 })), "snapshotNotFound");
  });

  simulated("is rejected if a single entry is missing", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await wal.save(STATE, [entry(1), entry(3)]);
    await wal.close();
    assert.equal(problemOf(await Wal.open(optionsOf(s), ALL)), "entryGap");
  });

  simulated("is rejected if rewriting its last records fails", async (s) => {
    await closedLog(s);
    s.disk.inject({ operations: ["write"], path: FIRST, code: "EIO" });
    await assert.rejects(Wal.open(optionsOf(s), ALL), { operation: "write", code: "EIO" });
  });

  simulated("makes a killed process's unsynced records durable before anything more is saved", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    s.disk.inject({ operations: ["datasync"], path: FIRST, stallMs: 1e6 });
    void wal.save(STATE, entries(1, 3, 1, 1000));
    await sleep(s.clock, 100);
    const disk = s.disk.crash({ powerLoss: false });
    await opened(optionsOf(s, 4096, disk));
    assert.equal((await contentsOf(disk.crash())).entries.length, 3);
  });

  simulated("starts its next segment with the term and the vote that it has read", async (s) => {
    await closedLog(s);
    const { wal } = await opened(optionsOf(s));
    await rotate(s, wal);
    const start = { index: 4, term: 1 };
    await wal.saveSnapshot({ ...start, confState: CONF_STATE });
    await wal.close();
    assert.deepEqual((await contentsOf(s.disk, start)).hardState, STATE);
  });

  simulated("includes a segment that was started after the search for its snapshot", async (s) => {
    await closedLog(s);
    const newest = await newestSnapshotEntry(s.disk, DIRECTORY, ALL);
    assert.ok(newest.ok && newest.tail !== undefined);
    const { wal } = await opened(optionsOf(s));
    await rotate(s, wal);
    await wal.close();
    const again = await Wal.open(optionsOf(s), ALL, undefined, newest.tail);
    assert.equal(again.ok && again.contents.log.lastIndex, 4);
  });

  simulated("keeps an old temporary file's records out of its next segment, whenever the power fails", async (s) => {
    await closedLog(s);
    await overwrite(s, `${DIRECTORY}/0.tmp`, new Uint8Array(4096).fill(17), 0);
    await opened(optionsOf(s));
    await sleep(s.clock, 100);
    for (const disk of afterPowerFailures(s)) assert.ok(!disk.contents(`${DIRECTORY}/0.tmp`).includes(17));
  });
});

describe("the newest snapshot of a WAL", () => {
  simulated("is the one with the highest index, even if a lower one was saved later", async (s) => {
    await closedLog(s);
    const { wal } = await opened(optionsOf(s));
    for (const index of [3, 2]) await wal.saveSnapshot({ index, term: 1, confState: CONF_STATE });
    await wal.close();
    const newest = await newestSnapshotEntry(s.disk, DIRECTORY, ALL);
    assert.equal(newest.ok && newest.snapshot?.index, 3);
  });

  simulated("is validated by the last commit index, which may be in a later segment", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await wal.save({ ...STATE, commit: 1 }, entries(1, 3, 1, 1000));
    await wal.saveSnapshot({ index: 3, term: 1, confState: CONF_STATE });
    await rotate(s, wal);
    await wal.save(STATE, []);
    await wal.close();
    // A `.snap` file whose WAL record was never written makes the expected snapshot wrong.
    const newest = await newestSnapshotEntry(s.disk, DIRECTORY, { index: 4, term: 1 });
    assert.equal(newest.ok && newest.snapshot?.index, 3);
  });

  simulated("is not searched for past damage", async (s) => {
    await closedLog(s);
    await overwrite(s, FIRST, new Uint8Array(8).fill(17), 1536);
    const newest = await newestSnapshotEntry(s.disk, DIRECTORY, ALL);
    assert.equal(newest.ok ? undefined : newest.problem.kind, "damaged");
  });

  simulated("is not searched for past a zeroed sector in a segment other than the last", async (s) => {
    await closedLog(s);
    const { wal } = await opened(optionsOf(s));
    await rotate(s, wal);
    await wal.close();
    await overwrite(s, FIRST, new Uint8Array(512), 2560);
    const newest = await newestSnapshotEntry(s.disk, DIRECTORY, ALL);
    assert.equal(newest.ok ? undefined : newest.problem.kind, "damaged");
  });
});

describe("repairWal()", () => {
  simulated("makes both the truncation and its copy of the torn file survive a power failure", async (s) => {
    await closedLog(s);
    await overwrite(s, FIRST, new Uint8Array(512), 2560);
    const torn = s.disk.contents(FIRST);
    const repaired = await repairWal(s.disk, DIRECTORY, SILENT_LOGGER);
    assert.ok(repaired.ok);
    for (const disk of afterPowerFailures(s)) {
      assert.equal(disk.contents(FIRST).length, repaired.truncatedAt);
      assert.deepEqual(disk.contents(`${FIRST}.broken`), torn);
    }
  });

  simulated("leaves damage unchanged, because later records may have been acknowledged", async (s) => {
    await closedLog(s);
    await overwrite(s, FIRST, new Uint8Array(8).fill(17), 1536);
    const damaged = s.disk.contents(FIRST);
    const repaired = await repairWal(s.disk, DIRECTORY, SILENT_LOGGER);
    assert.equal(repaired.ok ? undefined : repaired.problem.kind, "damaged");
    assert.deepEqual(s.disk.contents(FIRST), damaged);
  });
});
