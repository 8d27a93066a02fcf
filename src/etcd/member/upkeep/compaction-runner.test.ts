import assert from "node:assert/strict";
import test from "node:test";
import { compactionStep } from "../../../../test/support/compaction-steps.ts";
import { options, clock as realClock } from "../../../../test/support/disk-backend.ts";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { MemoryDisk } from "../../../../test/support/memory-disk.ts";
import { utf8 } from "../../../base/bytes.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { BoltBackend } from "../../disk/bolt/backend.ts";
import { BackendOutOfSpaceError } from "../../disk/bolt/errors.ts";
import { crc32c } from "../../disk/crc32c.ts";
import type { Backend } from "../../state/mvcc/backend.ts";
import { type CompactionJob, CompactionStep } from "../../state/mvcc/compaction.ts";
import { Store } from "../../state/mvcc/store.ts";
import { type CompactedBackend, CompactionRunner } from "./compaction-runner.ts";

/** Sets up, by default, 30 keys with 30 versions each, and a compaction that leaves one version of each key. */
function compactedStore(backend: Backend, puts = 900): { store: Store; job: CompactionJob } {
  const store = new Store({ backend, leases: new NoLeases(), crc32c });
  for (let i = 0; i < puts; i++) {
    const key = `k${i % 30}`;
    store.beginWrite();
    store.put(key, utf8(key), utf8(`value ${i}`), 0n);
    store.endWrite();
  }
  const job = store.scheduleCompaction(store.revision);
  backend.endBatch();
  return { store, job };
}

/** A compaction that pauses after each page of the database. */
async function start(
  sleepMs: number,
  { freeDiskSpace = async (): Promise<boolean> => false, puts = 900 } = {},
): Promise<{
  backend: BoltBackend;
  clock: HandClock;
  runner: CompactionRunner;
  store: Store;
  job: CompactionJob;
  /** Waits until the runner is waiting for a timer, or has finished. */
  settled: (done: Promise<unknown>) => Promise<void>;
}> {
  const clock = new HandClock();
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  const config = { compactionBatchLimit: 1, compactionSleepIntervalMs: sleepMs };
  const runner = new CompactionRunner({ clock, logger: SILENT_LOGGER, config, freeDiskSpace });
  const { store, job } = compactedStore(backend, puts);
  const settled = async (done: Promise<unknown>): Promise<void> => {
    let isDone = false;
    const end = (): void => void (isDone = true);
    done.then(end, end);
    while (!isDone && clock.timers === 0) {
      clock.settle();
      await new Promise((resolve) => setImmediate(resolve));
    }
  };
  return { backend, clock, runner, store, job, settled };
}

test("stop() interrupts a compaction's pause, however long the pause is", async () => {
  const { backend, clock, runner, job, settled } = await start(3_600_000);
  const done = runner.run(job, backend);
  const refused = assert.rejects(done, /compaction interrupted: the member stops/);
  await settled(done);
  assert.equal(clock.timers, 1);
  await runner.stop();
  await refused;
  assert.equal(clock.timers, 0);
  assert.ok(job.deletedEntries > 0 && job.deletedEntries < 100);
  assert.equal(backend.openReaders, 0);
  await backend.close();
});

test("a compaction pauses after a full batch even in a database of one page", async () => {
  const { backend, clock, runner, job, settled } = await start(3_600_000, { puts: 10 });
  const done = runner.run(job, backend);
  await settled(done);
  assert.deepEqual([job.isDone, clock.timers], [false, 1]);
  clock.advance(3_600_000);
  await done;
  await backend.close();
});

test("a compaction is aborted, even during a pause, when its database is replaced", async () => {
  const { backend, clock, runner, job, settled } = await start(3_600_000);
  const done = runner.run(job, backend);
  const refused = assert.rejects(done, /compaction interrupted/);
  await settled(done);
  runner.moveTo(backend);
  assert.equal(clock.timers, 1, "the same one is no other");
  const deleted = job.deletedEntries;
  runner.moveTo({} as CompactedBackend);
  assert.equal(clock.timers, 0);
  await refused;
  assert.deepEqual([job.isDone, job.deletedEntries, backend.openReaders], [false, deleted, 0]);
  await backend.close();
});

test("a compaction that is stopped in the middle of a scan is not marked as finished", async () => {
  const { backend, runner, job, settled } = await start(10);
  const done = runner.run(job, backend);
  const refused = assert.rejects(done, /compaction interrupted/);
  await settled(done);
  const deleted = job.deletedEntries;
  await runner.stop();
  await refused;
  assert.deepEqual([job.isDone, job.deletedEntries, job.batchEntries], [false, deleted, 0]);
  await backend.close();
});

test("a compaction waits on a timer while an older revision is held, and retries at once after space was freed on a full disk", async (t) => {
  const { backend, clock, runner, store, job, settled } = await start(10, { freeDiskSpace: async () => true });
  store.hold(2);
  const done = runner.run(job, backend);
  const refused = assert.rejects(done, /compaction interrupted/);
  await settled(done);
  assert.deepEqual([clock.timers, job.deletedEntries, runner.indexPauseMs.count], [1, 0, 0]);
  store.release(2);
  const full = () => Promise.reject(new BackendOutOfSpaceError("db", undefined));
  t.mock.method(backend, "commit").mock.mockImplementationOnce(full);
  clock.advance(10);
  await settled(done);
  assert.ok(job.deletedEntries > 0);
  await runner.stop();
  await refused;
  await backend.close();
});

test("on a full disk, a compaction deletes nothing more until there is space", async () => {
  const { backend, clock, runner, job, settled } = await start(10);
  let isFull = false;
  const small: CompactedBackend = {
    sizeBytes: 0,
    sizeInUseBytes: 0,
    pinCommitted: () => backend.pinCommitted(),
    commit: () => (isFull ? Promise.reject(new BackendOutOfSpaceError("db", undefined)) : backend.commit()),
  };
  const done = runner.run(job, small);
  await settled(done);
  isFull = true;
  const deleted: number[] = [];
  const pass = async (): Promise<void> => {
    clock.advance(1000);
    await settled(done);
    deleted.push(job.deletedEntries);
  };
  for (let i = 0; i < 5; i++) await pass();
  assert.equal(new Set(deleted).size, 1);
  isFull = false;
  while (!job.isDone) await pass();
  await done;
  assert.equal(job.deletedEntries, 870);
  await backend.close();
});

test("a compaction renews its reader periodically, and still sees each entry once", async () => {
  const { backend, clock, runner, job, settled } = await start(10);
  const twin = compactedStore(new MemoryBackend());
  while (compactionStep(twin.store, 1000) !== CompactionStep.Done);
  let readers = 0;
  const counted: CompactedBackend = {
    sizeBytes: 0,
    sizeInUseBytes: 0,
    commit: () => backend.commit(),
    pinCommitted: () => {
      assert.equal(backend.openReaders, 0);
      readers++;
      return backend.pinCommitted();
    },
  };
  const done = runner.run(job, counted);
  while (!job.isDone) {
    await settled(done);
    clock.advance(300);
  }
  await done;
  assert.ok(readers > 3, `${readers}`);
  assert.equal(job.deletedEntries, 870);
  assert.deepEqual(job.hash, twin.job.hash);
  await backend.close();
});

test("compactions that are merged into one job are counted once", async () => {
  const { backend, clock, runner, store, job, settled } = await start(10);
  const runs = [runner.run(job, backend)];
  for (let i = 0; i < 5; i++) {
    store.beginWrite();
    store.put("k0", utf8("k0"), utf8("later"), 0n);
    store.endWrite();
    runs.push(runner.run(store.scheduleCompaction(store.revision), backend));
    backend.endBatch();
  }
  const done = Promise.all(runs);
  while (store.compaction !== undefined) {
    await settled(done);
    clock.advance(10);
  }
  await done;
  assert.deepEqual([runner.totalMs.count, runner.keysTotal], [2, 875]);
  await backend.close();
});

test("batches that delete little keep their pauses, and share their commits", async (t) => {
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  const store = new Store({ backend, leases: new NoLeases(), crc32c });
  for (let i = 0; i < 3000; i++) {
    const key = i % 10 === 0 ? "overwritten" : `k${i}`;
    store.beginWrite();
    store.put(key, utf8(key), new Uint8Array(1000), 0n);
    store.endWrite();
  }
  const job = store.scheduleCompaction(store.revision);
  backend.endBatch();
  const commits = t.mock.method(backend, "commit").mock;
  const clock = new HandClock();
  const config = { compactionBatchLimit: 100, compactionSleepIntervalMs: 10 };
  const runner = new CompactionRunner({ clock, logger: SILENT_LOGGER, config, freeDiskSpace: async () => false });
  const done = runner.run(job, backend);
  let pauses = 0;
  while (!job.isDone) {
    pauses += clock.timers;
    if (clock.timers > 0) clock.advance(10);
    clock.settle();
    await new Promise((resolve) => setImmediate(resolve));
  }
  await done;
  assert.equal(job.deletedEntries, 299);
  assert.ok(pauses >= 28, `${pauses} pauses`);
  assert.equal(commits.callCount(), 3, "at the beginning, and after each 100 deletions");
  await backend.close();
});

test("under heavy writes, a compaction's batches do not force commits of their own", async (t) => {
  const { backend, clock, runner, store, job, settled } = await start(1);
  const commits = t.mock.method(backend, "commit").mock;
  const done = runner.run(job, backend);
  let pauses = 0;
  for (; !job.isDone; pauses++) {
    await settled(done);
    store.beginWrite();
    for (let i = 0; i < 50; i++) store.put(`new${i}`, utf8(`new${i}`), utf8("v"), 0n);
    store.endWrite();
    backend.endBatch();
    clock.advance(1);
  }
  await done;
  await backend.close();
  assert.equal(job.deletedEntries, 870);
  assert.ok(pauses > 10 && commits.callCount() <= 2, `${pauses} pauses, ${commits.callCount()} commits`);
});

test("a time slice of the index compaction takes a millisecond or two, even if removing a key is slow", async (t) => {
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  const store = new Store({ backend, leases: new NoLeases(), crc32c });
  const keys = Array.from({ length: 10_000 }, (_, i) => `k${String(i).padStart(4, "0")}`);
  store.beginWrite();
  for (const key of keys) store.put(key, utf8(key), utf8(""), 0n);
  store.endWrite();
  store.deleteKeys(keys);
  store.beginWrite();
  store.put("last", utf8("last"), utf8(""), 0n);
  store.endWrite();
  const job = store.scheduleCompaction(store.revision);
  backend.endBatch();
  const clock = new HandClock();
  // Each key that is removed from the index takes 2 microseconds.
  t.mock.method(clock, "now", () => (keys.length + 1 - store.index.size) / 500);
  const config = { compactionBatchLimit: 100_000, compactionSleepIntervalMs: 0 };
  const done = new CompactionRunner({ clock, logger: SILENT_LOGGER, config, freeDiskSpace: async () => false }).run(
    job,
    backend,
  );
  for (let beforeMs = 0; store.index.size > 1; beforeMs = clock.now()) {
    clock.turn();
    await new Promise((resolve) => setImmediate(resolve));
    assert.ok(clock.now() - beforeMs <= 2.1, `${clock.now() - beforeMs} ms`);
  }
  clock.settle();
  await done;
  await backend.close();
});

test("a compaction verifies a leaf that it rewrites once, and looks up few keys", async (t) => {
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  const store = new Store({ backend, leases: new NoLeases(), crc32c });
  for (let i = 0; i < 600; i++) {
    const key = i % 3 === 0 ? `overwritten${i % 2}` : `k${i}`;
    store.beginWrite();
    store.put(key, utf8(key), new Uint8Array(100), 0n);
    store.endWrite();
  }
  const job = store.scheduleCompaction(store.revision);
  backend.endBatch();
  await backend.commit();
  const { pager } = backend.file;
  await pager.forgetAll();
  const checks = t.mock.method(pager.verifier, "isSound").mock;
  const lookups = t.mock.method(store.index, "get").mock;
  const config = { compactionBatchLimit: 1000, compactionSleepIntervalMs: 0 };
  const runner = new CompactionRunner({
    clock: realClock,
    logger: SILENT_LOGGER,
    config,
    freeDiskSpace: async () => false,
  });
  await runner.run(job, backend);
  await backend.commit();
  assert.equal(job.deletedEntries, 198);
  assert.ok(lookups.callCount() < 20, `${lookups.callCount()} lookups`);
  const pages = new Set(checks.calls.map((call) => call.arguments[0].id)).size;
  assert.ok(pages > 80 && checks.callCount() < 1.2 * pages, `${checks.callCount()} checks of ${pages} pages`);
  await backend.close();
});
