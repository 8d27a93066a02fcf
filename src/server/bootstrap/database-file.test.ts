import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../test/sim/clock.ts";
import { clock, options } from "../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../test/support/memory-disk.ts";
import { databaseFileName } from "../../codec/snap/snapshot-file.ts";
import { saveConsistentIndex } from "../../core/apply/consistent-index.ts";
import { SILENT_LOGGER } from "../../io/logger.ts";
import { BoltBackend } from "../../storage/bolt/backend.ts";
import { BoltLockedError } from "../../storage/bolt/errors.ts";
import { OfflineBolt } from "../../storage/bolt/offline.ts";
import { dataDir } from "../../storage/data-dir.ts";
import type { OpenDatabase } from "../member-state.ts";
import { adoptReceivedDatabase, checkDatabase } from "./database-file.ts";

test("a received database is left to the member that runs on the data directory, and adopted when none does", async () => {
  const disk = new MemoryDisk();
  const dirs = dataDir("data", "");
  const received = `${dirs.snap}/${databaseFileName(7)}`;
  disk.setContents(received, new Uint8Array(7));
  const inUse = await disk.open(dirs.db, "write");
  await inUse.lock();
  const adopt = (): Promise<void> =>
    adoptReceivedDatabase({ fileSystem: disk, clock: new SimulatedClock(), dirs, logger: SILENT_LOGGER }, 7, () =>
      Promise.resolve(),
    );
  await assert.rejects(adopt(), BoltLockedError);
  assert.ok((await disk.stat(received)) !== undefined);
  await inUse.close();
  await adopt();
  assert.equal(disk.contents(dirs.db).length, 7);
});

test("a database that lacks one entry of the snapshot is refused, unless a received one takes its place", async () => {
  const disk = new MemoryDisk();
  const dirs = dataDir("data", "");
  const backend = await BoltBackend.open(options(disk, { path: dirs.db }));
  saveConsistentIndex(backend, 6, 1);
  backend.endBatch();
  const database = { backend, consistent: { index: 6, term: 1 } } as OpenDatabase;
  checkDatabase(database, true, { index: 6 }, dirs);
  assert.throws(() => checkDatabase(database, true, { index: 7 }, dirs), /does not match with snapshot/);
  await backend.close();
  disk.setContents(`${dirs.snap}/${databaseFileName(7)}`, new Uint8Array(7));
  await adoptReceivedDatabase({ fileSystem: disk, clock, dirs, logger: SILENT_LOGGER }, 7, () => Promise.resolve());
  assert.equal(disk.contents(dirs.db).length, 7);
});

/** A database that has applied the entries up to `index`, and beside it a received one of 7 bytes, of snapshot 7. */
async function besideReceived(index: number) {
  const disk = new MemoryDisk();
  const dirs = dataDir("data", "");
  const backend = await BoltBackend.open(options(disk, { path: dirs.db }));
  saveConsistentIndex(backend, index, 1);
  backend.endBatch();
  await backend.close();
  disk.setContents(`${dirs.snap}/${databaseFileName(7)}`, new Uint8Array(7));
  const adopt = (): Promise<void> =>
    adoptReceivedDatabase({ fileSystem: disk, clock, dirs, logger: SILENT_LOGGER }, 7, () => Promise.resolve());
  return { disk, adopt, isReplaced: () => disk.contents(dirs.db).length === 7 };
}

test("a received database does not replace one that has reached its snapshot, which is closed again", async (t) => {
  const { adopt, isReplaced } = await besideReceived(7);
  const { mock: closed } = t.mock.method(OfflineBolt.prototype, "close");
  await adopt();
  assert.deepEqual([isReplaced(), closed.callCount()], [false, 1]);
});

test("a database that cannot be read just now is not taken for an empty one: it may be newer than the received one", async () => {
  const { disk, adopt, isReplaced } = await besideReceived(9);
  disk.failAt("read", 1, "EIO");
  await assert.rejects(adopt(), { code: "EIO" });
  assert.equal(isReplaced(), false);
});
