import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, countOf, options, put } from "../../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../../test/support/memory-disk.ts";
import { BoltBackend } from "../backend.ts";
import { BackendOutOfSpaceError } from "../errors.ts";

/** A database with ten writes whose entries the WAL does not have yet. */
async function aheadOfItsLog() {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk, { onFatal: assert.ifError }));
  const write = Promise.withResolvers<void>();
  const gate = { pending: write.promise, isOutOfSpace: false, spareBytes: 0 };
  backend.stayBehind(gate);
  put(backend, 0, 10, "a");
  return { disk, backend, write, gate };
}

test("while the WAL waits for space, a commit fails as on a full disk, and a later one has the writes", async () => {
  const { backend, write, gate } = await aheadOfItsLog();
  gate.isOutOfSpace = true;
  await assert.rejects(backend.commit(), BackendOutOfSpaceError);
  assert.deepEqual([backend.commits, countOf(backend)], [0, 10]);
  gate.isOutOfSpace = false;
  write.resolve();
  await backend.commit();
  assert.deepEqual([backend.commits, countOf(backend), backend.outOfSpace], [1, 10, false]);
  await checked(backend);
  await backend.close();
});

test("after the WAL has failed, closing drops the writes that it lacks, and reports no second failure", async () => {
  const { disk, backend, write } = await aheadOfItsLog();
  const closed = backend.close();
  write.promise.catch(() => undefined);
  write.reject(new Error("EIO"));
  await closed;
  const reopened = await BoltBackend.open(options(disk));
  assert.equal(countOf(reopened), 0);
  await reopened.close();
});
