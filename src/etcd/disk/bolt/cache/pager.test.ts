/** Tests what lookups read and cache when the file is up to five times as large as the cache. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { checked, clock, options } from "../../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../../test/support/memory-disk.ts";
import { utf8 } from "../../../../base/bytes.ts";
import { yieldTurn } from "../../../../base/io/clock.ts";
import { Bucket } from "../../../state/mvcc/backend.ts";
import { BoltBackend } from "../backend.ts";
import { PageCache } from "./page-cache.ts";

const KEYS = 20_000;
const PAGE_BYTES = 1024;

const keyOf = (i: number): Uint8Array => utf8(`k${String(i).padStart(6, "0")}`);
const inOrder = (count: number): number[] => Array.from({ length: count }, (_, i) => i);
/** An order that visits each key once, far from the previous key. */
const SCATTERED = inOrder(KEYS).map((i) => (i * 7919) % KEYS);

async function opened(cacheBytes = 1 << 20): Promise<BoltBackend> {
  const disk = new MemoryDisk();
  const before = await BoltBackend.open(options(disk));
  for (let i = 0; i < KEYS; i++) before.put(Bucket.Key, keyOf(i), new Uint8Array(200).fill(i));
  before.endBatch();
  await before.close();
  return BoltBackend.open(options(disk, { cacheBytes }));
}

/** Looks up the keys, several per event-loop iteration. Resolves to the lengths of the reads from the file. */
async function readsFor(t: TestContext, backend: BoltBackend, keys: readonly number[]): Promise<number[]> {
  const { mock } = t.mock.method(backend.file.file, "readSync");
  for (const [n, i] of keys.entries()) {
    assert.deepEqual(backend.get(Bucket.Key, keyOf(i)), new Uint8Array(200).fill(i));
    if (n % 20 === 0) await yieldTurn(clock);
  }
  const lengths = mock.calls.map((call) => call.arguments[0].length);
  mock.restore();
  return lengths;
}

test("scattered lookups read a page's neighbours only while the cache has free space", async (t) => {
  const backend = await opened();
  const first = await readsFor(t, backend, SCATTERED.slice(0, 20));
  assert.deepEqual(new Set(first), new Set([16 * PAGE_BYTES]));
  await readsFor(t, backend, SCATTERED.slice(20, 1000));
  const later = await readsFor(t, backend, SCATTERED.slice(1000, 3000));
  const single = later.filter((bytes) => bytes === PAGE_BYTES).length;
  assert.ok(later.length > 1000 && single > 0.95 * later.length, `${single} of ${later.length} reads`);
  await backend.close();
});

test("lookups in file order read ahead even when the cache is full", async (t) => {
  const backend = await opened();
  await readsFor(t, backend, SCATTERED.slice(0, 1000));
  const reads = await readsFor(t, backend, inOrder(KEYS));
  assert.ok(reads.length < backend.file.pager.pageCount / 5, `${reads.length} reads`);
  await backend.close();
});

test("a range read over all keys does not evict earlier pages, and frequently read pages enter the cache", async (t) => {
  const backend = await opened();
  const early = inOrder(800);
  await readsFor(t, backend, early);
  await readsFor(t, backend, SCATTERED.slice(0, 5000));
  const again = await readsFor(t, backend, early);
  assert.ok(again.length < 5, `${again.length} reads`);

  const popular = inOrder(10).map((i) => 5000 + 1001 * i);
  await readsFor(t, backend, [...popular, ...popular]);
  await readsFor(t, backend, SCATTERED.slice(5000, 6000));
  assert.deepEqual(await readsFor(t, backend, popular), []);
  await backend.close();
});

test("range reads in file order do not evict earlier pages", async (t) => {
  // Branch pages do stay cached. The last eighth of this cache has space for them.
  const backend = await opened(3 << 20);
  const early = inOrder(800);
  await readsFor(t, backend, early);
  for (let list = 0; list < 2; list++) await readsFor(t, backend, inOrder(KEYS).slice(early.length));
  assert.deepEqual(await readsFor(t, backend, early), []);
  await backend.close();
});

test("a short range read in file order enters a full cache when it is repeated", async (t) => {
  const backend = await opened();
  await readsFor(t, backend, inOrder(5000));
  const folder = inOrder(800).map((i) => 10_000 + i);
  await readsFor(t, backend, [...folder, ...folder]);
  assert.deepEqual(await readsFor(t, backend, folder), []);
  await backend.close();
});

for (const isNew of [false, true]) {
  test(`drop-behind does not evict a page that a commit has ${isNew ? "made under the same number" : "pinned"}`, async (t) => {
    const backend = await opened();
    const { pager } = backend.file;
    const keys = inOrder(6000);
    const { mock } = t.mock.method(pager, "nextLeaf");
    await readsFor(t, backend, keys.slice(0, 5000));
    const [other, leaf] = mock.calls.slice(-3).map((call) => call.result!);
    const page = isNew ? pager.newPage(leaf!.id, 1) : leaf!;
    page.pins = 1;
    await readsFor(t, backend, keys.slice(5000));
    assert.ok(pager.cached(other!.id) === undefined);
    assert.ok(pager.cached(page.id) === page);
    page.pins = 0;
    await backend.close();
  });
}

test("lookups during a commit evict no page that the commit needs", async (t) => {
  const backend = await opened();
  for (let round = 0; round < 5; round++) {
    const keys = (round < 3 ? SCATTERED : inOrder(KEYS)).slice(round * 4000, (round + 1) * 4000);
    for (const i of keys) backend.put(Bucket.Key, keyOf(i + 1).subarray(0, 6), new Uint8Array(round));
    backend.endBatch();
    await Promise.all([backend.commit(), readsFor(t, backend, keys)]);
  }
  await checked(backend);
  await readsFor(t, backend, inOrder(KEYS));
  await backend.close();
});

test("waitedMs includes the time that a lookup spends allocating page memory", async (t) => {
  const backend = await opened();
  const { cache } = backend.file.pager;
  const tryAllocate = cache.tryAllocate.bind(cache);
  let faults = 0;
  t.mock.method(cache.clock, "now", () => faults);
  t.mock.method(cache, "tryAllocate", (...args: Parameters<typeof tryAllocate>) => {
    faults++;
    return tryAllocate(...args);
  });
  const { waitedMs } = backend;
  backend.get(Bucket.Key, keyOf(KEYS / 2));
  assert.ok(faults > 0);
  assert.equal(Math.round(backend.waitedMs - waitedMs), faults);
  t.mock.restoreAll();
  await backend.close();
});

test("leaves with overflow pages take 16 MiB of the default cache, and a quarter of a small one", async () => {
  for (const [cacheBytes, expectedBytes] of [
    [256 << 20, 16 << 20],
    [16 << 20, 4 << 20],
  ] as const) {
    const cache = new PageCache({ clock, cacheBytes, pageSize: 4096 });
    for (let id = 0; id < 4000; id++) cache.allocate({ dropSlot: () => undefined }, id, 8192);
    assert.equal(cache.usedBytes, expectedBytes);
  }
});
