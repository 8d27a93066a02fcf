/** Commits, readers, hashes and snapshots of a database on a full disk. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, clock, countOf, NO_KEY, options, PATH, put } from "../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../test/support/memory-disk.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import { BoltBackend } from "./backend.ts";
import { BackendOutOfSpaceError } from "./errors.ts";

for (const [operation, nth] of [
  ["truncate", 1],
  ["write", 1],
  ["write", 2],
] as const)
  test(`a commit that runs out of space (${operation} ${nth}) is rolled back, keeps its writes and succeeds later`, async () => {
    const disk = new MemoryDisk();
    const reported: boolean[] = [];
    const backend = await BoltBackend.open(options(disk, { onOutOfSpace: (full) => void reported.push(full) }));
    put(backend, 0, 500, "a");
    await backend.commit();
    const before = disk.contents(PATH).subarray(0, backend.sizeBytes);
    // Free some pages first, so that the next commit's pages fill those gaps and need several writes.
    for (let i = 0; i < 500; i += 3) backend.delete(Bucket.Key, utf8(`k${String(i).padStart(6, "0")}`));
    backend.endBatch();
    await backend.commit();
    disk.failAt(operation, nth, "ENOSPC");
    put(backend, 400, 3000, "b");
    await assert.rejects(backend.commit(), BackendOutOfSpaceError);
    assert.equal(backend.outOfSpace, true);
    assert.equal(backend.fatalError, undefined);
    assert.equal(backend.file.pager.cache.pinnedPages, 0);
    assert.ok(before.length > 0);
    await checked(backend);
    assert.equal(utf8Text(backend.get(Bucket.Key, utf8("k002999"))!), "b2999", "reads see what could not be committed");
    put(backend, 3000, 3100, "c");
    put(backend, 400, 410, "c");
    await backend.commit();
    assert.equal(backend.outOfSpace, false);
    assert.deepEqual(reported, [true, false]);
    await checked(backend);
    assert.equal(utf8Text(backend.get(Bucket.Key, utf8("k000405"))!), "c405");
    const count = countOf(backend);
    await backend.close();
    const again = await BoltBackend.open(options(disk));
    assert.equal(countOf(again), count);
    assert.equal(utf8Text(again.get(Bucket.Key, utf8("k000405"))!), "c405");
    await again.close();
  });

/** Returns the number of keys that a restart at this moment would find. */
async function countAtStart(disk: MemoryDisk): Promise<number> {
  const copy = new MemoryDisk();
  copy.setContents(PATH, disk.contents(PATH));
  const opened = await BoltBackend.open(options(copy));
  const count = countOf(opened);
  await opened.close();
  return count;
}

test("a commit that runs out of space at any write, including a meta page, loses nothing and succeeds later", async () => {
  let nth = 1;
  for (let isFull = true; isFull; nth++) {
    const disk = new MemoryDisk();
    const backend = await BoltBackend.open(options(disk, { batchIntervalMs: 1e6 }));
    put(backend, 0, 500, "a");
    await backend.commit();
    put(backend, 250, 600, "b");
    disk.failAt("write", nth, "ENOSPC");
    isFull = await backend.commit({ bothMetaPages: true }).then(
      () => false,
      (error: unknown) => error instanceof BackendOutOfSpaceError,
    );
    disk.failAt("write", Number.POSITIVE_INFINITY, "ENOSPC");
    assert.equal(backend.fatalError, undefined, `write ${nth}`);
    assert.ok([500, 600].includes(await countAtStart(disk)), `write ${nth}`);
    // Each retry fails at a different write, and puts different pages at the same offsets.
    for (const later of isFull ? [1, 2, 3] : []) {
      put(backend, 100, 200, "x".repeat(later * 100));
      disk.failAt("write", later, "ENOSPC");
      await backend.commit().catch(() => undefined);
      assert.ok([500, 600].includes(await countAtStart(disk)), `write ${nth}, then write ${later}`);
    }
    disk.failAt("write", Number.POSITIVE_INFINITY, "ENOSPC");
    put(backend, 600, 700, "c");
    await backend.commit({ bothMetaPages: true });
    assert.equal(countOf(backend), 700);
    await checked(backend);
    await backend.close();
  }
  assert.ok(nth > 4, "pages, and two meta pages");
});

test("a commit is also rolled back if it needs to reread pages whose write ran out of space", async () => {
  // Two such values fill a leaf, which is evicted as soon as it is written.
  const largeValue = (fill: number): Uint8Array => new Uint8Array(66_000).fill(fill);
  const key = (i: number): Uint8Array => utf8(`k${String(i).padStart(4, "0")}`);
  for (const replaced of [30, 31, 32, 33]) {
    const disk = new MemoryDisk();
    // With this clock, every time slice expires immediately.
    let nowMs = 0;
    const restless: Clock = {
      now: () => (nowMs += 3),
      wallNow: () => clock.wallNow(),
      setTimer: (delayMs, callback) => clock.setTimer(delayMs, callback),
      setRepeating: (delayMs, callback) => clock.setRepeating(delayMs, callback),
      nextTurn: (callback) => clock.nextTurn(callback),
      ioEvents: () => 0,
    };
    const backend = await BoltBackend.open(options(disk, { clock: restless, batchIntervalMs: 1e6 }));
    for (let i = 0; i < 140; i++) backend.put(Bucket.Key, key(i), largeValue(1));
    backend.endBatch();
    await backend.commit();
    // The remainder of the last branch is joined with the preceding leaf, which this commit has just written.
    for (let i = 86 - replaced; i < 86; i++) backend.put(Bucket.Key, key(i), largeValue(2));
    for (let i = 86; i < 139; i++) backend.delete(Bucket.Key, key(i));
    backend.endBatch();
    disk.failAt("write", 1, "ENOSPC");
    await assert.rejects(backend.commit(), BackendOutOfSpaceError);
    await backend.commit();
    assert.equal(countOf(backend), 87);
    await checked(backend);
    await backend.close();
  }
});

test("on a full disk a pinned reader has everything written before it, and nothing that came later", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 500, "a");
  await backend.commit();
  put(backend, 250, 750, "b");
  for (let i = 0; i < 500; i += 5) backend.delete(Bucket.Key, utf8(`k${String(i).padStart(6, "0")}`));
  backend.endBatch();
  const expected: string[] = [];
  const note = (into: string[]) => (key: Uint8Array, value: Uint8Array) =>
    void into.push(`${utf8Text(key)}=${utf8Text(value)}`);
  backend.scan(Bucket.Key, NO_KEY, undefined, note(expected));
  assert.equal(expected.length, 650);
  disk.failAt("write", 1, "ENOSPC");
  const reader = await backend.pin();
  assert.equal(backend.outOfSpace, true);
  put(backend, 100, 1000, "c");
  await backend.commit();
  const scanned: string[] = [];
  reader.scan(Bucket.Key, NO_KEY, undefined, note(scanned));
  assert.deepEqual(scanned, expected);
  const sliced: string[] = [];
  assert.equal(await reader.scanSlices(Bucket.Key, utf8("k0001"), utf8("k0007"), note(sliced)), true);
  assert.deepEqual(
    sliced,
    expected.filter((entry) => entry >= "k0001" && entry < "k0007"),
  );
  const found = (key: string): string => utf8Text(reader.get(Bucket.Key, utf8(key)) ?? utf8("none"));
  assert.deepEqual(["k000001", "k000251", "k000005", "k000800"].map(found), ["a1", "b251", "none", "none"]);
  reader.release();
  await backend.close();
});

for (const pageSize of [1024, 16384])
  test(`a snapshot on a full disk is a complete database with all earlier writes (pages of ${pageSize} bytes)`, async () => {
    const disk = new MemoryDisk();
    const backend = await BoltBackend.open(options(disk, { pageSize }));
    put(backend, 0, 3000, "a");
    await backend.commit();
    put(backend, 2000, 9000, "b");
    for (let i = 0; i < 2500; i++) backend.delete(Bucket.Key, utf8(`k${String(i).padStart(6, "0")}`));
    backend.put(Bucket.Lease, utf8("long"), new Uint8Array(100_000).fill(7));
    backend.endBatch();
    disk.failAt("write", 1, "ENOSPC");
    const snapshot = await backend.snapshot();
    assert.equal(backend.outOfSpace, true);
    // The disk gets free space again while the snapshot is being read.
    put(backend, 0, 9000, "c");
    const chunks: Uint8Array[] = [];
    for await (const chunk of snapshot) {
      chunks.push(chunk);
      put(backend, 0, 9000, `d${chunks.length}`);
      await backend.commit();
    }
    assert.equal(backend.openReaders, 0);
    await backend.close();
    const bytes = Buffer.concat(chunks);
    assert.equal(bytes.length, snapshot.sizeBytes);
    disk.setContents("copy/db", bytes);
    const copy = await BoltBackend.open(options(disk, { path: "copy/db" }));
    await checked(copy);
    assert.equal(countOf(copy), 6500);
    assert.equal(utf8Text(copy.get(Bucket.Key, utf8("k002500"))!), "b2500");
    assert.equal(copy.get(Bucket.Lease, utf8("long"))?.length, 100_000);
    await copy.close();
  });

test("the hash of a database is the same whether its last writes are committed or buffered on a full disk", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 500, "a");
  await backend.commit();
  put(backend, 250, 750, "b");
  backend.delete(Bucket.Key, utf8("k000001"));
  backend.put(Bucket.Lease, utf8("first"), utf8("of its bucket"));
  backend.endBatch();
  disk.failAt("write", 1, "ENOSPC");
  const hash = await backend.hash();
  assert.equal(backend.outOfSpace, true);
  assert.equal(await backend.hash(), hash);
  assert.equal(backend.outOfSpace, false);
  await backend.close();
});

test("a commit on a full disk is retried automatically", async () => {
  const disk = new MemoryDisk();
  let space!: () => void;
  const again = new Promise<void>((resolve) => (space = resolve));
  const backend = await BoltBackend.open(
    options(disk, { batchIntervalMs: 1, onOutOfSpace: (full) => (full ? (disk.capacityBytes = 1e9) : space()) }),
  );
  disk.capacityBytes = 200_000;
  put(backend, 0, 20_000, "x");
  await again;
  assert.equal(backend.outOfSpace, false);
  await checked(backend);
  await backend.close();
});

test("a meta page write that runs out of space does not leave outOfSpace set when there is nothing to retry", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 10, "a");
  await backend.commit();
  let behind: Promise<void> | undefined;
  disk.onOperation = () => {
    behind ??= backend.commit();
  };
  disk.failAt("write", 1, "ENOSPC");
  await assert.rejects(backend.commit({ bothMetaPages: true }), BackendOutOfSpaceError);
  await behind;
  const { outOfSpace } = backend;
  await backend.close();
  assert.equal(outOfSpace, false);
});

test("pages freed by a reader that is released during an out-of-space commit are used by the retry", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 10_000, "a");
  const reader = await backend.pin();
  put(backend, 0, 10_000, "b");
  await backend.commit({ bothMetaPages: true });
  disk.capacityBytes = disk.contents(PATH).length;
  put(backend, 0, 9000, "c");
  disk.onOperation = (operation) => {
    if (operation === "truncate") reader.release();
  };
  await assert.rejects(backend.commit(), BackendOutOfSpaceError);
  assert.equal(backend.openReaders, 0);
  try {
    await backend.commit();
    await checked(backend);
  } finally {
    await backend.close();
  }
});
