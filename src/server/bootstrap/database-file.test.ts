import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../test/sim/clock.ts";
import { MemoryDisk } from "../../../test/support/memory-disk.ts";
import { databaseFileName } from "../../codec/snap/snapshot-file.ts";
import { SILENT_LOGGER } from "../../io/logger.ts";
import { BoltLockedError } from "../../storage/bolt/errors.ts";
import { dataDir } from "./data-dir.ts";
import { adoptReceivedDatabase } from "./database-file.ts";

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
