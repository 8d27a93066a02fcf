import assert from "node:assert/strict";
import { test } from "node:test";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { latin1, utf8, utf8Text } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { SpareMemory } from "../../../base/memory/spare-memory.ts";
import { KeyValue } from "../../../base/proto/generated/kv.ts";
import { RangeRequest, RangeResponse, RangeStreamResponse, SortTarget } from "../../../base/proto/generated/rpc.ts";
import { CompactionStep } from "../mvcc/compaction.ts";
import { Store } from "../mvcc/store.ts";
import { adjustedChunkKeys, ChunkBytes, HELD_KV_BYTES, RangeStream } from "./range-stream.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";

function streamed(store: Store, init: Partial<RangeRequest>, heldBytesMax = Number.POSITIVE_INFINITY): string[][] {
  const stream = new RangeStream(store, RangeRequest.create(init), 1_000_000);
  stream.heldBytesMax = heldBytesMax;
  const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });
  const chunks: string[][] = [];
  while (!stream.isDone) {
    const bytes = stream.step(header);
    if (bytes !== undefined)
      chunks.push(RangeStreamResponse.decode(bytes).rangeResponse!.kvs.map((kv) => utf8Text(kv.key)));
  }
  return chunks;
}

function storeWith(entries: readonly (readonly [string, string])[]): Store {
  const store = new Store({ backend: new MemoryBackend(), leases: new MapLeases(), crc32c });
  for (const [key, value] of entries) {
    store.beginWrite();
    store.put(latin1(utf8(key)), utf8(key), utf8(value), 0n);
    store.endWrite();
  }
  return store;
}

test("a sort target without a sort order sorts a single chunk like a plain range", () => {
  const store = storeWith([
    ["a", "3"],
    ["b", "1"],
    ["c", "2"],
  ]);
  const all = { key: utf8("a"), rangeEnd: utf8("z") };
  assert.deepEqual(streamed(store, { ...all, sortTarget: SortTarget.VALUE }), [["b", "c", "a"]]);
  assert.deepEqual(streamed(store, { ...all, sortTarget: SortTarget.VALUE, keysOnly: true }), [["b", "c", "a"]]);
  assert.deepEqual(streamed(store, { ...all, sortTarget: SortTarget.MOD }), [["a", "b", "c"]]);
});

test("chunks advance in key order even when each is sorted, so no key is omitted or repeated", () => {
  const keys = Array.from({ length: 57 }, (_, i) => `k${String(i).padStart(2, "0")}`);
  const store = storeWith(keys.map((key, i) => [key, String(999 - i)]));
  const chunks = streamed(store, { key: utf8("k"), rangeEnd: utf8("l"), sortTarget: SortTarget.VALUE });
  assert.ok(chunks.length > 1);
  assert.deepEqual(chunks[0], keys.slice(0, 10).reverse());
  assert.deepEqual(chunks.flat().sort(), keys);
});

test("a run of deleted keys after a chunk is scanned in slices too", () => {
  const keys = Array.from({ length: 1010 }, (_, i) => `k${String(i).padStart(4, "0")}`);
  const store = storeWith(keys.map((key) => [key, ""]));
  store.deleteKeys(keys.slice(10));
  const { revision } = store;
  // Put the keys again. Otherwise the scan would skip the deleted keys in whole blocks.
  store.beginWrite();
  for (const key of keys) store.put(key, utf8(key), utf8(""), 0n);
  store.endWrite();
  const slice = { keys: 1000, bytes: 1000, entries: 100 };
  const request = RangeRequest.create({ key: utf8("k"), rangeEnd: utf8("l"), revision });
  const stream = new RangeStream(store, request, 1000, slice);
  const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });
  let slices = 1;
  while (stream.step(header) === undefined) slices++;
  assert.ok(stream.isDone);
  assert.equal(slices, 11);
});

test("a keys-only RangeStream includes leases, like a plain range", () => {
  const leases = new MapLeases();
  leases.keys.set(7n, new Set());
  const store = new Store({ backend: new MemoryBackend(), leases, crc32c });
  store.beginWrite();
  store.put("a", utf8("a"), utf8("v"), 7n);
  store.endWrite();
  const leaseBy = (sortTarget: SortTarget): bigint => {
    const request = RangeRequest.create({ key: utf8("a"), keysOnly: true, sortTarget });
    const bytes = new RangeStream(store, request, 1000).step(
      new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }),
    );
    return RangeStreamResponse.decode(bytes!).rangeResponse!.kvs[0]!.lease;
  };
  assert.deepEqual([leaseBy(SortTarget.VALUE), leaseBy(SortTarget.KEY)], [7n, 7n]);
});

for (const [name, fields, expected] of [
  ["after a limit", { limit: 1 }, { kvs: 1, more: true }],
  ["of a request for the count alone", { countOnly: true }, { kvs: 0, more: false }],
] as const) {
  test(`the keys ${name} are counted in slices, and a compaction waits for that`, () => {
    const keys = Array.from({ length: 2000 }, (_, i) => `k${String(i).padStart(4, "0")}`);
    const store = storeWith(keys.map((key) => [key, ""]));
    const request = RangeRequest.create({ key: utf8("k"), rangeEnd: utf8("l"), revision: store.revision, ...fields });
    store.deleteKeys(keys);
    const slice = { keys: 100, bytes: 1000, entries: 100 };
    const [stream, cancelled] = [0, 1].map(() => new RangeStream(store, request, 1000, slice));
    const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });
    assert.equal(stream!.step(header), undefined);
    assert.equal(cancelled!.step(header), undefined);
    cancelled!.close();
    const compaction = store.scheduleCompaction(store.revision);
    let bytes: Uint8Array | undefined;
    while (bytes === undefined) {
      assert.equal(compaction.step(), CompactionStep.Waiting);
      bytes = stream!.step(header);
    }
    const { kvs, more, count } = RangeStreamResponse.decode(bytes).rangeResponse!;
    assert.deepEqual({ kvs: kvs.length, more, count }, { ...expected, count: 2000 });
    assert.equal(compaction.step(), CompactionStep.Again);
  });
}

test("a chunk below half the target size doubles the next chunk's keys, and one above twice the target halves them, down to one", () => {
  assert.deepEqual(
    [49, 50, 202, 203].map((bytes) => adjustedChunkKeys(11, bytes, 101)),
    [22, 11, 11, 5],
  );
  assert.equal(adjustedChunkKeys(1, 203, 101), 1);
});

test("each chunk counts as a range, a negative limit returns one chunk, and a single-key request returns no later keys", () => {
  const store = storeWith(Array.from({ length: 40 }, (_, i) => [`k${i}`, ""]));
  const lengths = (init: Partial<RangeRequest>): number[] => streamed(store, init).map(({ length }) => length);
  const all = { key: utf8("k"), rangeEnd: utf8("l") };
  assert.deepEqual([lengths(all), store.counts.ranges], [[10, 20, 10], 3]);
  assert.deepEqual(lengths({ ...all, limit: -1 }), [40]);
  assert.deepEqual(streamed(store, { key: utf8("k1") }), [["k1"]]);
  const counting = new RangeStream(store, RangeRequest.create({ key: utf8("k1"), countOnly: true }), 1000);
  const counted = counting.step(new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }))!;
  assert.equal(RangeStreamResponse.decode(counted).rangeResponse!.count, 1);
});

test("a slice ends at its key or byte limit, and KeyValues waiting to be sorted count as memory until they are sent", () => {
  const store = storeWith(Array.from({ length: 11 }, (_, i) => [`k${i}`, "v".repeat(1000)]));
  const request = RangeRequest.create({ key: utf8("k"), rangeEnd: utf8("l"), sortTarget: SortTarget.VALUE });
  const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });
  for (const bound of [{ keys: 3 }, { bytes: 2500 }]) {
    const stream = new RangeStream(store, request, 1000, { keys: 100, bytes: 1e6, entries: 100, ...bound });
    const held: number[] = [];
    // A buffered key costs its KeyValue, a second copy of its value, and their typed arrays.
    while (stream.step(header) === undefined) held.push(Math.round(stream.heldBytes / (2020 + HELD_KV_BYTES)));
    assert.deepEqual([held, stream.heldBytes], [[3, 6, 9], 0]);
  }
});

test("a stream that is closed twice releases its revision once", () => {
  const store = storeWith(Array.from({ length: 5 }, (_, i) => [`k${i}`, ""]));
  const request = RangeRequest.create({ key: utf8("k"), rangeEnd: utf8("l"), limit: 1 });
  const stream = new RangeStream(store, request, 1000);
  store.hold(store.revision);
  stream.step(new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n }));
  stream.close();
  assert.deepEqual([stream.isDone, store.isHeldBelow(Number.POSITIVE_INFINITY)], [true, true]);
});

test("a chunk ends early once it exceeds its memory limit, and no key is lost", () => {
  const entries = Array.from({ length: 300 }, (_, i) => [`k${1000 + i}`, i < 150 ? "" : "v".repeat(50_000)] as const);
  const store = storeWith(entries);
  for (const request of [{ limit: -1 }, {}, { limit: 290 }, { limit: -1, sortTarget: SortTarget.MOD }]) {
    const chunks = streamed(store, { key: utf8("k"), rangeEnd: utf8("l"), ...request }, 500_000);
    const keys = entries.map(([key]) => key).slice(0, request.limit === 290 ? 290 : 300);
    assert.deepEqual(chunks.flat(), keys);
    for (const chunk of chunks) assert.ok(chunk.filter((key) => key >= "k1150").length <= 11);
  }
});

test("ChunkBytes encodes a KeyValue whose tag, length or body crosses a block boundary, and reuses its blocks", () => {
  let blocks = 0;
  const memory = new SpareMemory((length) => {
    blocks++;
    return new Uint8Array(length);
  });
  const chunk = new ChunkBytes(memory);
  for (let first = 65_515; first < 65_540; first++) {
    const kvs = [first, 150_000, 1].map((bytes) =>
      KeyValue.create({ value: Uint8Array.from({ length: bytes }, (_, i) => i % 251) }),
    );
    for (const kv of kvs) chunk.add(KeyValue.encode(kv));
    assert.equal(chunk.count, 3);
    const into = new Uint8Array(chunk.bytes + 2);
    assert.equal(chunk.moveTo(into, into.length - 1), 1);
    assert.deepEqual(into, Uint8Array.from([0, ...RangeResponse.encode({ kvs }), 0]));
  }
  assert.equal(blocks, 4);
});
