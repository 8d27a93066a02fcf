import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { checked, countOf, options, PATH } from "../../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../../test/support/memory-disk.ts";
import { utf8 } from "../../../../base/bytes.ts";
import { FileError } from "../../../../base/io/file-system.ts";
import { NodeClock } from "../../../../base/io/node/clock.ts";
import { Bucket } from "../../../state/mvcc/backend.ts";
import { BoltBackend } from "../backend.ts";
import type { BackendOptions } from "../backend-options.ts";
import { BackendFatalError, BackendOutOfSpaceError } from "../errors.ts";

const VALUES = 100;

/** A clock that advances each time it is read, so that time slices end at the same points on every machine. */
class SteppingClock extends NodeClock {
  #nowMs = 0;

  override now(): number {
    return this.#nowMs++;
  }
}

function open(disk: MemoryDisk, extra: Partial<BackendOptions> = {}): Promise<BoltBackend> {
  return BoltBackend.open(options(disk, { clock: new SteppingClock(), ...extra }));
}

function commit(backend: BoltBackend, valueBytes = 50_000): Promise<void> {
  for (let i = 0; i < VALUES; i++) backend.put(Bucket.Key, utf8(`k${1000 + i}`), new Uint8Array(valueBytes));
  backend.endBatch();
  return backend.commit();
}

/** Returns the file operations of a second commit: `p` for pages, `m` for a meta page, `s` for an fsync. */
async function stepsOfCommit(valueBytes: number, extra: Partial<BackendOptions> = {}): Promise<string> {
  const disk = new MemoryDisk({ recording: true });
  const backend = await open(disk, extra);
  await commit(backend, 1);
  const before = disk.events(PATH).length;
  await commit(backend, valueBytes);
  let steps = "";
  for (const event of disk.events(PATH).slice(before)) {
    if (event.kind === "sync") steps += "s";
    if (event.kind === "write") steps += event.position < 2 * backend.file.pager.pageSize ? "m" : "p";
  }
  await backend.close();
  return steps;
}

test("a large commit syncs its pages in parts, and all of them before its meta page", async () => {
  assert.match(await stepsOfCommit(50_000), /^(p+s+){3,}ms$/);
});

test("a small commit has two fsyncs, and a large one with unsafeNoFsync has none", async () => {
  assert.match(await stepsOfCommit(1000), /^p+sms$/);
  assert.match(await stepsOfCommit(50_000, { unsafeNoFsync: true }), /^p+m$/);
});

for (const isFull of [false, true])
  test(`an early fsync whose failure arrives late is fatal, ${isFull ? "though the disk is full by then" : "though the next would succeed"}`, async (t) => {
    const disk = new MemoryDisk();
    const backend = await open(disk);
    await commit(backend, 1);
    const datasync = t.mock.method(backend.file.file, "datasync");
    datasync.mock.mockImplementationOnce(async () => {
      if (isFull) disk.failAt("write", 1, "ENOSPC");
      await delay(100);
      throw new FileError("datasync", PATH, "EIO");
    });
    await assert.rejects(commit(backend), BackendFatalError);
    assert.equal(datasync.mock.callCount(), 1);
    await backend.close();
    const reopened = await open(disk);
    assert.equal(reopened.get(Bucket.Key, utf8("k1000"))!.length, 1);
    await checked(reopened);
    await reopened.close();
  });

test("a commit that runs out of space after its first fsyncs is rolled back, and succeeds later", async () => {
  const disk = new MemoryDisk();
  const backend = await open(disk);
  disk.capacityBytes = 3_500_000;
  await assert.rejects(commit(backend), BackendOutOfSpaceError);
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  await backend.commit();
  assert.equal(countOf(backend), VALUES);
  await checked(backend);
  await backend.close();
});
