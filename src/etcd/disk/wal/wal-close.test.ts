/**
 * If closing one segment fails, as it can on NFS, the others must still be closed. Their locks would otherwise block
 * the next start in the same process.
 */
import assert from "node:assert/strict";
import { describe } from "node:test";
import { ALL, DIRECTORY, entry, METADATA, optionsOf, simulated } from "../../../../test/support/simulated-wal.ts";
import { sleep } from "../../../base/io/clock.ts";
import { segmentFileName } from "./format/file-name.ts";
import { Wal } from "./wal.ts";
import type { WalOptions } from "./wal-options.ts";
import { validSnapshotEntries } from "./wal-reader.ts";

const OLDEST = `${DIRECTORY}/${segmentFileName(0, 0)}`;
const FAILING_CLOSE = { operations: ["close"], path: OLDEST, code: "EIO" } as const;

/** Writes entries 1 to 3, each in its own segment. */
async function threeSegments(options: WalOptions): Promise<Wal> {
  const wal = await Wal.create(options, METADATA);
  for (let index = 1; index <= 3; index++) {
    await sleep(options.clock, 100);
    await wal.save(undefined, [entry(index, 1, 3000)]);
  }
  assert.equal(wal.tailFile.path, `${DIRECTORY}/${segmentFileName(2, 3)}`);
  return wal;
}

describe("a WAL whose oldest segment fails to close", () => {
  simulated("reports the error from close(), and closes the other segments", async (s) => {
    const wal = await threeSegments(optionsOf(s));
    s.disk.inject(FAILING_CLOSE);
    await assert.rejects(wal.close(), { operation: "close", path: OLDEST });
    assert.deepEqual(s.disk.openPaths("all"), []);
  });

  simulated("still releases the other segments that precede a snapshot", async (s) => {
    const wal = await threeSegments(optionsOf(s));
    s.disk.inject(FAILING_CLOSE);
    await assert.rejects(wal.releaseTo(4), { operation: "close", path: OLDEST });
    await wal.close();
    assert.deepEqual(s.disk.openPaths("all"), []);
  });

  simulated("reports why it could not be opened, and closes the other segments", async (s) => {
    await (await threeSegments(optionsOf(s))).close();
    s.disk.inject({ operations: ["read"], code: "EIO" });
    s.disk.inject(FAILING_CLOSE);
    await assert.rejects(Wal.open(optionsOf(s), ALL), { operation: "read" });
    assert.deepEqual(s.disk.openPaths("all"), []);
  });

  simulated("reports why it could not be read, and closes the other segments", async (s) => {
    await (await threeSegments(optionsOf(s))).close();
    s.disk.inject({ operations: ["read"], code: "EIO" });
    s.disk.inject(FAILING_CLOSE);
    await assert.rejects(validSnapshotEntries(s.disk, DIRECTORY), { operation: "read" });
    assert.deepEqual(s.disk.openPaths("all"), []);
  });
});
