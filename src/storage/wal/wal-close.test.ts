/**
 * A segment whose close fails, as on NFS, keeps no other one open: its lock would refuse the next start in the same
 * process.
 */
import assert from "node:assert/strict";
import { describe } from "node:test";
import { ALL, DIRECTORY, entry, METADATA, optionsOf, simulated } from "../../../test/support/simulated-wal.ts";
import { segmentFileName } from "../../codec/wal/file-name.ts";
import { sleep } from "../../io/clock.ts";
import { Wal } from "./wal.ts";
import type { WalOptions } from "./wal-options.ts";
import { validSnapshotEntries } from "./wal-reader.ts";

const OLDEST = `${DIRECTORY}/${segmentFileName(0, 0)}`;
const FAILING_CLOSE = { operations: ["close"], path: OLDEST, code: "EIO" } as const;

/** Entries 1 to 3, each in a segment of its own. */
async function threeSegments(options: WalOptions): Promise<Wal> {
  const wal = await Wal.create(options, METADATA);
  for (let index = 1; index <= 3; index++) {
    await sleep(options.clock, 100);
    await wal.save(undefined, [entry(index, 1, 3000)]);
  }
  assert.equal(wal.tailFile.path, `${DIRECTORY}/${segmentFileName(2, 3)}`);
  return wal;
}

describe("a log whose oldest segment does not close", () => {
  simulated("says so at its end, and closes the others", async (s) => {
    const wal = await threeSegments(optionsOf(s));
    s.disk.inject(FAILING_CLOSE);
    await assert.rejects(wal.close(), { operation: "close", path: OLDEST });
    assert.deepEqual(s.disk.openPaths("all"), []);
  });

  simulated("releases the others behind a snapshot", async (s) => {
    const wal = await threeSegments(optionsOf(s));
    s.disk.inject(FAILING_CLOSE);
    await assert.rejects(wal.releaseTo(4), { operation: "close", path: OLDEST });
    await wal.close();
    assert.deepEqual(s.disk.openPaths("all"), []);
  });

  simulated("tells why it could not be opened, and closes the others", async (s) => {
    await (await threeSegments(optionsOf(s))).close();
    s.disk.inject({ operations: ["read"], code: "EIO" });
    s.disk.inject(FAILING_CLOSE);
    await assert.rejects(Wal.open(optionsOf(s), ALL), { operation: "read" });
    assert.deepEqual(s.disk.openPaths("all"), []);
  });

  simulated("tells why it could not be read, and closes the others", async (s) => {
    await (await threeSegments(optionsOf(s))).close();
    s.disk.inject({ operations: ["read"], code: "EIO" });
    s.disk.inject(FAILING_CLOSE);
    await assert.rejects(validSnapshotEntries(s.disk, DIRECTORY), { operation: "read" });
    assert.deepEqual(s.disk.openPaths("all"), []);
  });
});
