/** Limits on what a large range reads, keeps in memory and returns per step. `large-range.test.ts` checks its bytes. */
import assert from "node:assert/strict";
import test from "node:test";
import { getHeapStatistics } from "node:v8";
import { collectGarbage } from "../../../../test/support/garbage.ts";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { latin1, utf8 } from "../../../base/bytes.ts";
import { SlicedSort } from "../../../base/collections/sliced-sort.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { RangeRequest, RangeResponse, SortOrder, SortTarget } from "../../../base/proto/generated/rpc.ts";
import { type Bucket, WAIT_MS_MAX } from "../mvcc/backend.ts";
import { Store } from "../mvcc/store.ts";
import { LargeRange } from "./large-range.ts";
import type { RangeSlice } from "./range.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";

const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });
const ALL = { key: utf8("k"), rangeEnd: utf8("l") };

/** A store of 3000 keys with short values. The smallest and the greatest value are near the end. */
function shortStore(): Store {
  const short = new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c });
  short.beginWrite();
  for (let i = 1000; i < 4000; i++) short.put(`k${i}`, utf8(`k${i}`), utf8(String(1000 + ((i + 2500) % 3000))), 0n);
  short.endWrite();
  return short;
}

const short = shortStore();

function rangeOf(fields: Partial<RangeRequest>, slice?: RangeSlice): LargeRange {
  return new LargeRange(short, RangeRequest.create({ ...ALL, ...fields }), short.revision, slice);
}

function prepared(fields: Partial<RangeRequest>): LargeRange {
  const large = rangeOf(fields);
  while (!large.prepare(short.backend));
  return large;
}

const chunkOf = (large: LargeRange, bytesMax?: number): RangeResponse =>
  RangeResponse.decode(large.nextChunk(short.backend, header, bytesMax)!);

test("count-only and keys-only ranges need only the index, unless they are sorted by value", () => {
  const requests = [{ countOnly: true }, { keysOnly: true }, { keysOnly: true, sortTarget: SortTarget.VALUE }, {}];
  const fromIndex = requests.map((fields) => rangeOf(fields).isFromIndex);
  assert.deepEqual(fromIndex, [true, true, false, false]);
});

test("a limit of 1 finds the first key without sorting, in whichever slice it is, and ties go to the smallest key", (t) => {
  const sorts = t.mock.method(SlicedSort.prototype, "step").mock;
  const reads = t.mock.method(short.backend, "get").mock;
  for (const [sortTarget, sortOrder, first] of [
    [SortTarget.VALUE, SortOrder.ASCEND, "k3500"],
    [SortTarget.VALUE, SortOrder.DESCEND, "k3499"],
    [SortTarget.CREATE, SortOrder.DESCEND, "k1000"],
  ] as const) {
    reads.resetCalls();
    const large = prepared({ sortTarget, sortOrder, limit: 1 });
    assert.equal(reads.callCount(), sortTarget === SortTarget.VALUE ? 3000 : 0);
    const { kvs, more } = chunkOf(large);
    assert.deepEqual([kvs.map(({ key }) => latin1(key)), more], [[first], true]);
  }
  assert.equal(sorts.callCount(), 0);
});

test("a limit equal to the number of keys does not set `more`", () => {
  const moreBy = (limit: number): boolean => {
    const large = prepared({ limit });
    chunkOf(large);
    return chunkOf(large).more;
  };
  assert.deepEqual([2999, 3000].map(moreBy), [true, false]);
});

test("a response chunk has between 1 and 2000 KeyValues", () => {
  assert.deepEqual(
    [1e6, 1].map((bytesMax) => chunkOf(prepared({}), bytesMax).kvs.length),
    [2000, 1],
  );
});

test("a slice reads no more values than its key and byte limits allow", (t) => {
  const reads = t.mock.method(short.backend, "get").mock;
  for (const bound of [{ keys: 3 }, { bytes: 10 }]) {
    const large = rangeOf({ sortTarget: SortTarget.VALUE }, { keys: 100, bytes: 1e6, entries: 500, ...bound });
    reads.resetCalls();
    while (reads.callCount() === 0) large.prepare(short.backend);
    assert.equal(reads.callCount(), 3);
  }
});

test("sizes of old versions are looked up one slice of keys at a time, and fewer on a slow disk", (t) => {
  const store = shortStore();
  const { backend, revision } = store;
  store.deleteKeys(Array.from({ length: 300 }, (_, i) => `k${1000 + i}`));
  const get = backend.get.bind(backend);
  for (const [waitMs, most] of [
    [0, 100],
    [1, WAIT_MS_MAX + 1],
  ] as const) {
    const { mock } = t.mock.method(backend, "get", (bucket: Bucket, key: Uint8Array) => {
      (backend as MemoryBackend).waitedMs += waitMs;
      return get(bucket, key);
    });
    const large = new LargeRange(store, RangeRequest.create(ALL), revision);
    while (mock.callCount() === 0) large.prepare(backend);
    assert.equal(mock.callCount(), most);
  }
});

test("a sort by value is charged for its records while sorting, and only for the order afterwards", () => {
  const plainBytes = prepared({}).heldBytes;
  const large = rangeOf({ sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND });
  let mostBytes = 0;
  while (!large.prepare(short.backend)) mostBytes = Math.max(mostBytes, large.heldBytes);
  const perKey = [mostBytes, large.heldBytes].map((bytes) => Math.round((bytes - plainBytes) / 3000));
  assert.deepEqual(perKey, [37, 4]);
});

test("closing a range frees its columns", () => {
  const large = prepared({});
  const { heldBytes } = large;
  large.close();
  assert.ok(large.heldBytes < heldBytes / 10, `${large.heldBytes} of ${heldBytes}`);
});

test("a range's per-key metadata does not count towards V8's next garbage collection, and later ranges reuse its memory", () => {
  const open = (): LargeRange[] => Array.from({ length: 50 }, () => prepared({}));
  collectGarbage();
  const buffersBefore = process.memoryUsage().arrayBuffers;
  const countedBefore = getHeapStatistics().external_memory;
  for (const range of open()) range.close();
  const heldBytes = open().reduce((bytes, range) => bytes + range.heldBytes, 0);
  assert.ok(getHeapStatistics().external_memory - countedBefore < heldBytes / 10);
  assert.ok(process.memoryUsage().arrayBuffers - buffersBefore < 1.5 * heldBytes);
});
