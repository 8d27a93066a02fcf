/** Tests the read pattern for a file whose leaves are scattered in no particular order. */
import assert from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { clock, PATH } from "../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../test/support/memory-disk.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { yieldTurn } from "../../../base/io/clock.ts";
import { type File, FileError } from "../../../base/io/file-system.ts";
import { BoltFile } from "./bolt-file.ts";
import { BucketBuffer } from "./commit/write-buffer.ts";
import { walkEntries } from "./tree/tree-walk.ts";

const KEYS = 3000;
const OPTIONS = { clock, cache: 1 << 20 };

const keyOf = (i: number): Uint8Array => utf8(String(10_000 + i));
const valueFor = (key: Uint8Array): string => utf8Text(key).repeat(500 + ((Number(utf8Text(key)) * 37) % 1000));

async function agedFile(): Promise<File> {
  const file = await new MemoryDisk().open(PATH, "write");
  await BoltFile.create(file, 4096, []);
  const bolt = await BoltFile.open(file, OPTIONS);
  for (let first = 0; first < KEYS; first += 20) {
    const ops = new BucketBuffer();
    for (let i = first; i < first + 20; i++) {
      const key = keyOf((i * 1019) % KEYS);
      ops.set(key, utf8(valueFor(key)));
    }
    await bolt.commit(new Map([["b", ops]]));
  }
  return file;
}

interface Reads {
  onLoop(): number;
  pooled(): number;
  /** The file offsets of the synchronous reads. */
  positions(): number[];
}

/** Counts reads, and freezes the clock except that each synchronous read takes `readMs`. */
function countReads(t: TestContext, file: File, readMs: number): Reads {
  const onLoop = t.mock.method(file, "readSync").mock;
  const pooled = t.mock.method(file, "read").mock;
  const beganMs = clock.now();
  t.mock.method(clock, "now", () => beganMs + onLoop.callCount() * readMs);
  return {
    onLoop: () => onLoop.callCount(),
    pooled: () => pooled.callCount(),
    positions: () => onLoop.calls.map((call) => call.arguments[1]),
  };
}

test("a walk reads each leaf once, and hardly any in the thread pool", async (t) => {
  const file = await agedFile();
  const reads = countReads(t, file, 0);
  const { pager, state } = await BoltFile.open(file, OPTIONS);
  const atStart = reads.onLoop();
  let entries = 0;
  let leaves = 0;
  const visit = (key: Uint8Array, value: Uint8Array): void => {
    assert.deepEqual([key, utf8Text(value)], [keyOf(entries++), valueFor(key)]);
  };
  await walkEntries(pager, clock, state.buckets.get("b")!, visit, {}, () => void leaves++);
  assert.equal(entries, KEYS);
  const positions = reads.positions().slice(atStart);
  assert.ok(positions.length <= leaves, `${positions.length} reads for ${leaves} leaves`);
  assert.equal(new Set(positions).size, positions.length);
  assert.ok(reads.pooled() < leaves / 10, `${reads.pooled()} in the pool`);
});

test("a commit that reads many leaves synchronously yields to other work", async (t) => {
  const file = await agedFile();
  const reads = countReads(t, file, 0.02);
  const bolt = await BoltFile.open(file, OPTIONS);
  const ops = new BucketBuffer();
  for (let i = 0; i < KEYS; i += 10) ops.set(keyOf(i), null);
  const commit = { isDone: false };
  void bolt.commit(new Map([["b", ops]])).then(() => (commit.isDone = true));
  let most = 0;
  while (!commit.isDone) {
    const before = reads.onLoop();
    await yieldTurn(clock);
    most = Math.max(most, reads.onLoop() - before);
  }
  assert.ok(most > 20 && most <= 100, `${most} reads in a turn`);
});

/**
 * Simulates an empty OS page cache. A read of uncached data takes 2 ms and counts as a seek. Each read in the thread
 * pool takes one event-loop iteration.
 */
function afterReboot(t: TestContext, file: File): { seeks: number } {
  const disk = { seeks: 0 };
  const cached = new Uint8Array(1 << 16);
  const readSync = file.readSync.bind(file);
  t.mock.method(clock, "now", () => 2 * disk.seeks);
  file.readSync = (into, position) => {
    const pages = cached.subarray(position / 4096, Math.ceil((position + into.length) / 4096));
    if (pages.includes(0)) disk.seeks++;
    pages.fill(1);
    return readSync(into, position);
  };
  file.read = async (into, position) => {
    await yieldTurn(clock);
    return file.readSync(into, position);
  };
  return disk;
}

test("opening a file after a reboot takes few disk seeks", async (t) => {
  const file = await agedFile();
  const disk = afterReboot(t, file);
  let entries = 0;
  await BoltFile.open(file, OPTIONS, () => void entries++);
  assert.equal(entries, KEYS);
  assert.ok(disk.seeks < 150, `${disk.seeks} seeks`);
});

test("a failed prefetch read does not prevent the file from opening", async (t) => {
  const file = await agedFile();
  afterReboot(t, file);
  const read = file.read.bind(file);
  let failures = 0;
  file.read = (into, position) => {
    if (position > 0 || into.length <= 4096) return read(into, position);
    failures++;
    return Promise.reject(new FileError("read", PATH, "EIO"));
  };
  await BoltFile.open(file, OPTIONS);
  assert.equal(failures, 1);
});
