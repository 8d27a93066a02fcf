/** Tests lookups of multi-page values in a file that is ten times as large as the cache. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clock, options, PATH } from "../../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../../test/support/memory-disk.ts";
import { utf8 } from "../../../../base/bytes.ts";
import { yieldTurn } from "../../../../base/io/clock.ts";
import { Bucket } from "../../../state/mvcc/backend.ts";
import { BoltBackend } from "../backend.ts";
import { BoltDamagedError } from "../errors.ts";

const KEYS = 4000;
/** An order that visits each key once, far from the previous key. */
const SCATTERED = Array.from({ length: KEYS }, (_, i) => (i * 1019) % KEYS);
const UNREAD = SCATTERED.slice(500);

const keyOf = (i: number): Uint8Array => utf8(`k${10_000 + i}`);
const valueFor = (i: number): Uint8Array => utf8(`${10_000 + i}`.repeat(200 + ((i * 37) % 600)));

async function expectValues(backend: BoltBackend, keys: readonly number[]): Promise<void> {
  for (const i of keys) {
    assert.deepEqual(backend.get(Bucket.Key, keyOf(i)), valueFor(i));
    await yieldTurn(clock);
  }
}

async function withFullCache({ reopened } = { reopened: true }): Promise<BoltBackend> {
  const disk = new MemoryDisk();
  let backend = await BoltBackend.open(options(disk));
  for (let i = 0; i < KEYS; i++) backend.put(Bucket.Key, keyOf(i), valueFor(i));
  backend.endBatch();
  await backend.commit();
  if (reopened) {
    await backend.close();
    backend = await BoltBackend.open(options(disk));
  }
  await expectValues(backend, SCATTERED.slice(0, 500));
  return backend;
}

for (const reopened of [false, true]) {
  test(`looking up a leaf that was ${reopened ? "there at the start" : "written"} takes one read and no cache memory`, async (t) => {
    const backend = await withFullCache({ reopened });
    const reads = t.mock.method(backend.file.file, "readSync").mock;
    const allocations = t.mock.method(backend.file.pager.cache, "allocate").mock;
    await expectValues(backend, UNREAD);
    assert.ok(reads.callCount() <= UNREAD.length, `${reads.callCount()} reads`);
    assert.ok(allocations.callCount() < UNREAD.length / 20, `${allocations.callCount()} allocations`);
    await backend.close();
  });
}

test("all values of an event-loop iteration stay valid, even if they exceed the bypass buffer", async () => {
  const backend = await withFullCache();
  const values = UNREAD.map((i) => backend.get(Bucket.Key, keyOf(i)));
  for (const [n, i] of UNREAD.entries()) assert.deepEqual(values[n], valueFor(i));
  await backend.close();
});

test("a lookup that bypasses the cache does not find a key that is absent from its leaf", async () => {
  const backend = await withFullCache();
  for (const i of UNREAD.slice(0, 50)) assert.equal(backend.get(Bucket.Key, Uint8Array.of(...keyOf(i), 0)), undefined);
  await backend.close();
});

test("a leaf that is too long for the bypass buffer is still read", async () => {
  const backend = await withFullCache();
  const keys = UNREAD.slice(0, 20);
  const long = (i: number): Uint8Array => new Uint8Array(50_000 + 80 * i).fill(i);
  for (const i of keys) backend.put(Bucket.Key, keyOf(i), long(i));
  backend.endBatch();
  await backend.commit();
  await expectValues(backend, UNREAD.slice(20, 500));
  for (const i of keys) assert.deepEqual(backend.get(Bucket.Key, keyOf(i)), long(i));
  await backend.close();
});

test("a read that bypasses the cache counts towards waitedMs", async (t) => {
  const backend = await withFullCache();
  const reads = t.mock.method(backend.file.file, "readSync").mock;
  t.mock.method(clock, "now", () => reads.callCount());
  const { waitedMs } = backend;
  for (const i of UNREAD.slice(0, 50)) backend.get(Bucket.Key, keyOf(i));
  assert.ok(reads.callCount() > 25);
  assert.equal(Math.round(backend.waitedMs - waitedMs), reads.callCount());
  t.mock.restoreAll();
  await backend.close();
});

/** Each function corrupts the buffer that was read, and returns the byte count for the read to report. */
const DAMAGES: readonly (readonly [RegExp, (read: Uint8Array) => number])[] = [
  [/page says that it is page/, (read) => read.fill(0xff, 0, 8).length],
  [/overflow pages go beyond/, (read) => read.fill(0xff, 12, 16).length],
  [/lies outside of the page/, (read) => read.fill(0xff, 28, 32).length],
  [/the file ends at/, () => 100],
];

for (const [reason, damage] of DAMAGES) {
  test(`damage is reported as with a cached leaf: ${reason.source}`, async (t) => {
    const backend = await withFullCache();
    const { file, pager } = backend.file;
    const readSync = file.readSync.bind(file);
    const lent = t.mock.method(pager.cache.bypass, "lend").mock;
    t.mock.method(file, "readSync", (into: Uint8Array, at: number) => damage(into.subarray(0, readSync(into, at))));
    assert.throws(
      () => UNREAD.find((i) => backend.get(Bucket.Key, keyOf(i)) && lent.callCount() > 0),
      (error) => error instanceof BoltDamagedError && error.path === PATH && reason.test(error.message),
    );
    assert.equal(lent.callCount(), 1);
    t.mock.restoreAll();
    await expectValues(backend, UNREAD.slice(0, 50));
    await backend.close();
  });
}
