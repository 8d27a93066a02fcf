import assert from "node:assert/strict";
import * as fs from "node:fs";
import * as path from "node:path";
import { test } from "node:test";
import { lazyEntries } from "../../../../test/support/lazy-entries.ts";
import { scratchFolder } from "../../../../test/support/scratch-folder.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { itemsOf } from "../../../base/collections/sequence.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { NodeFileSystem } from "../../../base/io/node/file-system.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import { BoltBackend } from "./backend.ts";
import type { BackendOptions } from "./backend-options.ts";

const directory = scratchFolder();
let files = 0;

function options(extra: Partial<BackendOptions> = {}): BackendOptions {
  return {
    fileSystem: new NodeFileSystem(),
    clock: new NodeClock(),
    logger: SILENT_LOGGER,
    path: path.join(directory, `db${files++}`),
    cacheBytes: 4 << 20,
    ...extra,
  };
}

test("a new backend is small, and its committed data survives a reopen", async () => {
  const opts = options();
  const backend = await BoltBackend.open(opts);
  assert.ok(backend.sizeBytes < 50_000, `${backend.sizeBytes}`);
  for (let i = 0; i < 2000; i++) {
    backend.put(Bucket.Key, utf8(`key-${String(i).padStart(8, "0")}`), utf8(`value ${i}`));
    backend.endBatch();
  }
  assert.equal(utf8Text(backend.get(Bucket.Key, utf8("key-00000007"))!), "value 7");
  await backend.commit();
  assert.equal(utf8Text(backend.get(Bucket.Key, utf8("key-00000007"))!), "value 7");
  await backend.close();
  let seen = 0;
  const again = await BoltBackend.open(opts, (bucket) => void (bucket === "key" && seen++));
  assert.equal(seen, 2000);
  let count = 0;
  again.scan(Bucket.Key, utf8("key-00000100"), utf8("key-00000200"), () => void count++);
  assert.equal(count, 100);
  await again.close();
});

test("views stay valid for the whole event-loop iteration, even if the cache is far too small for them", async () => {
  const backend = await BoltBackend.open(options({ cacheBytes: 0, pageSize: 1024 }));
  for (let i = 0; i < 5000; i++) {
    const size = i % 100 === 0 ? 5000 : 100;
    backend.put(Bucket.Key, utf8(`k${String(i).padStart(6, "0")}`), new Uint8Array(size).fill(i & 0xff));
  }
  backend.endBatch();
  await backend.commit();
  const cache = backend.file.pager.cache;
  assert.equal(cache.pinnedPages, 0);
  assert.ok(cache.usedBytes <= 140_000, `${cache.usedBytes}`);
  for (let turn = 0; turn < 3; turn++) {
    await new Promise((resolve) => setImmediate(resolve));
    const views: Uint8Array[] = [];
    for (let i = 0; i < 5000; i++)
      views.push(backend.get(Bucket.Key, utf8(`k${String((i * 37) % 5000).padStart(6, "0")}`))!);
    backend.scan(Bucket.Key, utf8(""), undefined, (_, value) => void views.push(value));
    assert.equal(views.length, 10_000);
    for (let i = 0; i < 10_000; i++) {
      const expected = (i < 5000 ? (i * 37) % 5000 : i - 5000) & 0xff;
      assert.ok(
        views[i]!.every((byte) => byte === expected),
        `turn ${turn}, view ${i}`,
      );
    }
  }
  await backend.close();
});

test("a batch is durable as a whole or not at all, also when commits start automatically", async () => {
  const opts = options({ batchLimit: 7, batchIntervalMs: 1 });
  const backend = await BoltBackend.open(opts);
  for (let batch = 0; backend.commits < 12; batch++) {
    for (let i = 0; i < 5; i++) backend.put(Bucket.Lease, utf8(`${i}`), utf8(`${batch}`));
    backend.endBatch();
    if (batch % 10 !== 0) continue;
    await new Promise((resolve) => setTimeout(resolve, 1));
    const pinned = backend.pinCommitted();
    const values = new Set(
      [0, 1, 2, 3, 4].map((i) => utf8Text(pinned.get(Bucket.Lease, utf8(`${i}`)) ?? utf8("none"))),
    );
    assert.equal(values.size, 1, `${[...values].join(" ")}`);
    pinned.release();
  }
  await backend.close();
});

test("dbSize grows with puts, and a defragmentation after deletions shrinks it", async () => {
  const backend = await BoltBackend.open(options());
  const fresh = backend.sizeBytes;
  let last = fresh;
  for (let round = 0; round < 10; round++) {
    for (let i = 0; i < 20; i++) backend.put(Bucket.Key, utf8(`${round}-${i}`), new Uint8Array(1000));
    backend.endBatch();
    await backend.commit();
    assert.ok(backend.sizeBytes > last && backend.sizeBytes < last + 80_000, `${last} -> ${backend.sizeBytes}`);
    last = backend.sizeBytes;
  }
  for (let round = 0; round < 10; round++)
    for (let i = 0; i < 20; i++) backend.delete(Bucket.Key, utf8(`${round}-${i}`));
  backend.endBatch();
  await backend.commit();
  assert.ok(backend.sizeBytes >= last);
  assert.ok(backend.sizeInUseBytes < fresh + 8192);
  await backend.defragment();
  assert.ok(backend.sizeBytes <= fresh + 8192, `${backend.sizeBytes}`);
  assert.ok(backend.sizeInUseBytes <= backend.sizeBytes);
  backend.put(Bucket.Key, utf8("after"), utf8("defragmentation"));
  backend.endBatch();
  await backend.commit();
  await backend.close();
});

test("a defragmentation of 1 MB values leaves little free space", async () => {
  const backend = await BoltBackend.open(options());
  for (let i = 0; i < 30; i++) {
    backend.put(
      Bucket.Key,
      utf8(`k${String(i).padStart(2, "0")}`),
      new Uint8Array(1_000_000 + ((i * 7) % 10) * 50_000),
    );
    backend.endBatch();
  }
  await backend.commit();
  await backend.defragment();
  assert.ok(backend.sizeBytes < backend.sizeInUseBytes * 1.2, `${backend.sizeBytes} of ${backend.sizeInUseBytes}`);
  await backend.close();
});

test("a pinned reader keeps reading the file that a defragmentation replaced", async () => {
  const opts = options();
  const backend = await BoltBackend.open(opts);
  for (let i = 0; i < 500; i++) backend.put(Bucket.Key, utf8(`k${i}`), utf8("old"));
  backend.endBatch();
  const pinned = await backend.pin();
  await backend.defragment();
  for (let i = 0; i < 500; i++) backend.put(Bucket.Key, utf8(`k${i}`), utf8("new"));
  backend.endBatch();
  await backend.commit();
  let count = 0;
  await pinned.scanSlices(Bucket.Key, utf8(""), undefined, (_, value) => {
    assert.equal(utf8Text(value), "old");
    count++;
  });
  assert.equal(count, 500);
  pinned.release();
  await backend.close();
  assert.deepEqual(
    fs.readdirSync(directory).filter((name) => name.startsWith(path.basename(opts.path))),
    [path.basename(opts.path)],
  );
});

for (const valueBytes of [300, 5000])
  test(`write-only data (values of ${valueBytes} bytes) takes a small part of the cache, and does not evict pages that were read`, async () => {
    const backend = await BoltBackend.open(options({ cacheBytes: 32 << 20 }));
    const { pager } = backend.file;
    const key = (i: number): Uint8Array => utf8(`k${String(i).padStart(8, "0")}`);
    let next = 0;
    const write = async (bytes: number): Promise<void> => {
      for (const end = next + bytes / valueBytes; next < end; next++) {
        backend.put(Bucket.Key, key(next), new Uint8Array(valueBytes));
        backend.endBatch();
        if (next % Math.floor(500_000 / valueBytes) === 0) await backend.commit();
      }
      await backend.commit();
      await new Promise((resolve) => setImmediate(resolve));
    };
    await write(1 << 20);
    for (let i = 0; i < next; i++) backend.get(Bucket.Key, key(i));
    const read = next;
    await write(40 << 20);
    assert.ok(pager.cache.usedBytes < 8 << 20, `${pager.cache.usedBytes}`);
    const before = pager.pagesRead;
    for (let i = 0; i < read; i++) backend.get(Bucket.Key, key(i));
    // A few reads are expected, because the next commit rewrote the last leaf and its parents.
    assert.ok(pager.pagesRead - before <= 10, `${pager.pagesRead - before} pages were read again`);
    await backend.close();
  });

test("pages of deleted revisions that a reader retains are coalesced into few ranges, so that freeing them is quick", async () => {
  const backend = await BoltBackend.open(options({ pageSize: 1024 }));
  const key = (i: number): Uint8Array => utf8(`k${String(i).padStart(6, "0")}`);
  for (let i = 0; i < 5000; i++) backend.put(Bucket.Key, key(i), new Uint8Array(200));
  backend.endBatch();
  const reader = await backend.pin();
  for (let i = 0; i < 5000; i++) {
    backend.delete(Bucket.Key, key(i));
    if (i % 500 !== 499) continue;
    backend.endBatch();
    await backend.commit();
  }
  const runs = [...backend.file.freePages.pending.runs()];
  const pages = runs.reduce((sum, [, count]) => sum + count, 0);
  assert.ok(pages > 1000, `${pages} pages`);
  assert.ok(runs.length < 200, `${runs.length} runs`);
  reader.release();
  await backend.close();
});

test("a commit processes at most a thousand bulk-appended keys per event-loop iteration", async () => {
  let worked = 0;
  let most = 0;
  // With this clock, every time slice expires immediately.
  let nowMs = 0;
  class AutoAdvancingClock extends NodeClock {
    override now(): number {
      return (nowMs += 3);
    }
    override nextTurn(callback: () => void): void {
      super.nextTurn(() => {
        worked = 0;
        callback();
      });
    }
  }
  const backend = await BoltBackend.open(options({ clock: new AutoAdvancingClock() }));
  // Append to an empty tree first, and then after a full leaf.
  for (const first of [0, 20_000]) {
    const keys = Array.from({ length: 20_000 }, (_, i) => utf8(`k${String(first + i).padStart(8, "0")}`));
    const { entries, bytes } = lazyEntries(keys.map((key, i) => [key, keys[i + 1] ?? new Uint8Array(100_000)]));
    const counted = itemsOf(entries).map((entry) => ({
      ...entry,
      get valueBytes(): number {
        most = Math.max(most, ++worked);
        return entry.valueBytes;
      },
    }));
    backend.append(Bucket.Key, { entries: counted, bytes });
    backend.endBatch();
    await backend.commit();
    assert.ok(most > 0 && most <= 1000, `${most} values in one turn`);
    assert.equal(utf8Text(backend.get(Bucket.Key, keys[12_345]!)!), `k000${first + 12_346}`);
  }
  await backend.close();
});
