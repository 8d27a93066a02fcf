import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, countOf, NO_KEY, options, put } from "../../../../../test/support/disk-backend.ts";
import { lazyEntries, type Pair } from "../../../../../test/support/lazy-entries.ts";
import { MemoryDisk } from "../../../../../test/support/memory-disk.ts";
import { utf8, utf8Text } from "../../../../base/bytes.ts";
import { SILENT_LOGGER } from "../../../../base/io/logger.ts";
import { NodeClock } from "../../../../base/io/node/clock.ts";
import { Bucket } from "../../../state/mvcc/backend.ts";
import { BoltBackend } from "../backend.ts";
import { checkBoltFile } from "../checker.ts";
import { NodeContent } from "./node-content.ts";

const VALUES = 50;
const VALUE = new Uint8Array(50);

/** Commits each value separately. Returns the bytes written per byte of value, and the number of pages read. */
async function commitEach(valueBytes: number): Promise<{ writtenPerByte: number; pagesRead: number }> {
  const disk = new MemoryDisk({ recording: true });
  const clock = new NodeClock();
  const backend = await BoltBackend.open({ fileSystem: disk, clock, logger: SILENT_LOGGER, path: "db" });
  const before = disk.events("db").length;
  const { pager } = backend.file;
  const readBefore = pager.pagesRead;
  for (let i = 0; i < VALUES; i++) {
    backend.put(Bucket.Key, utf8(`r${1000 + i}`), new Uint8Array(valueBytes).fill(i));
    backend.endBatch();
    await backend.commit();
  }
  let written = 0;
  for (const event of disk.events("db").slice(before)) if (event.kind === "write") written += event.bytes.length;
  const pagesRead = pager.pagesRead - readBefore;
  await backend.close();
  assert.deepEqual((await checkBoltFile(await disk.open("db", "read"), clock)).problems, []);
  return { writtenPerByte: written / (VALUES * valueBytes), pagesRead };
}

test("a large value is written once, and is neither rewritten nor read when later values are appended", async () => {
  const { writtenPerByte, pagesRead } = await commitEach(200_000);
  assert.ok(writtenPerByte < 1.4, `${writtenPerByte}`);
  assert.ok(pagesRead < 4 * VALUES, `${pagesRead} pages`);
});

test("values a few pages long are rewritten at most once", async () => {
  const { writtenPerByte } = await commitEach(20_000);
  assert.ok(writtenPerByte < 2.5, `${writtenPerByte}`);
});

test("very many changes after the last leaf give a valid tree, even if 10,000 in a row delete nothing", async () => {
  const disk = new MemoryDisk();
  const clock = new NodeClock();
  const backend = await BoltBackend.open({ fileSystem: disk, clock, logger: SILENT_LOGGER, path: "db" });
  const expected: string[] = [];
  let next = 100_000;
  for (const count of [500, 30_001, 1, 10_001]) {
    for (let i = 0; i < count; i++) {
      const key = `r${next++}`;
      if (i >= 10_000 && i < 20_000) backend.delete(Bucket.Key, utf8(key));
      else {
        backend.put(Bucket.Key, utf8(key), utf8(key));
        expected.push(key);
      }
    }
    backend.endBatch();
    await backend.commit();
  }
  const found: string[] = [];
  backend.scan(Bucket.Key, utf8("r"), undefined, (_key, value) => void found.push(utf8Text(value)));
  assert.deepEqual(found, expected);
  await backend.close();
  assert.deepEqual((await checkBoltFile(await disk.open("db", "read"), clock)).problems, []);
});

test("a new value for the last key of a full leaf replaces the old one instead of being appended", async () => {
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  for (const from of [0, 9]) {
    put(backend, from, 10, "v".repeat(400));
    await backend.commit();
  }
  assert.equal(countOf(backend), 10);
  await backend.close();
});

test("a commit that appends thousands of pages keeps few of them in memory, also if it changes the last leaf", async () => {
  for (const changesLastLeaf of [false, true]) {
    const backend = await BoltBackend.open(options(new MemoryDisk(), { cacheBytes: 1 << 20 }));
    put(backend, 0, 2000, "old");
    await backend.commit();
    let last = NO_KEY;
    backend.scan(Bucket.Key, NO_KEY, undefined, (key) => void (last = key.slice()));
    if (changesLastLeaf) backend.delete(Bucket.Key, last);
    // The keys have different lengths, so that the separator keys do too.
    const pairs = Array.from({ length: 60_000 }, (_, i): Pair => [utf8(`z${100_000 + i}${"k".repeat(i % 13)}`), VALUE]);
    backend.append(Bucket.Key, lazyEntries(pairs));
    backend.endBatch();
    const { addWritten, addOp } = NodeContent.prototype;
    let [pinnedMax, entriesMax] = [0, 0];
    NodeContent.prototype.addWritten = function (page) {
      addWritten.call(this, page);
      pinnedMax = Math.max(pinnedMax, this.pinned.length);
    };
    NodeContent.prototype.addOp = function (ops, at) {
      addOp.call(this, ops, at);
      entriesMax = Math.max(entriesMax, this.count);
    };
    await backend.commit().finally(() => Object.assign(NodeContent.prototype, { addWritten, addOp }));
    assert.ok(pinnedMax <= 256 && entriesMax <= 10_000, `${pinnedMax} pages, ${entriesMax} entries`);
    assert.equal(countOf(backend), 62_000 - Number(changesLastLeaf));
    await checked(backend);
    await backend.close();
  }
});
