/** Compares ranges run in slices with the same ranges run synchronously. The bytes must be equal for any slice size. */
import assert from "node:assert/strict";
import test from "node:test";
import { compactionStep } from "../../../../test/support/compaction-steps.ts";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { concatBytes, EMPTY_BYTES, latin1, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { KeyValue } from "../../../base/proto/generated/kv.ts";
import {
  Compare,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RangeResponse,
  RangeStreamResponse,
  RequestOp,
  SortOrder,
  SortTarget,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import type { Bucket } from "../mvcc/backend.ts";
import { CompactionStep } from "../mvcc/compaction.ts";
import { Store } from "../mvcc/store.ts";
import { LongDeleteRange } from "./delete-range.ts";
import { encodeRangeResponse, executeRange } from "./range.ts";
import { planRange } from "./range-plan.ts";
import { adjustedChunkKeys, RangeStream } from "./range-stream.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";
import { TxnInSteps } from "./txn.ts";

const ids = { clusterId: 0xcdf8_1818_e32a_35aan, memberId: 5n };
const header = new ResponseHeaderEncoder(ids, 7);
const ALL = { key: new Uint8Array([0]), rangeEnd: new Uint8Array([0]) };
const KEYS = 6000;

function keyOf(i: number): Uint8Array {
  return utf8(`key/${String((i * 7919) % KEYS).padStart(5, "0")}`);
}

function write(store: Store, changes: (store: Store) => void): void {
  store.beginWrite();
  changes(store);
  store.endWrite();
  store.backend.endBatch();
}

/** Keys put once, twice and deleted, with values of several sizes. */
function filledStore(): Store {
  const store = new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c });
  const put = (i: number, value: Uint8Array): void =>
    write(store, (s) => void s.put(latin1(keyOf(i)), keyOf(i), value, 0n));
  for (let i = 0; i < KEYS; i++) put(i, utf8(`${(i * 31) % 97}`.repeat(1 + (i % 40))));
  for (let i = 0; i < KEYS; i += 3) put(i, new Uint8Array(i % 300).fill(i));
  for (let i = 0; i < KEYS; i += 7) write(store, (s) => void s.deleteRange(latin1(keyOf(i)), ""));
  return store;
}

async function inChunks(store: Store, request: RangeRequest, between: () => void = () => {}): Promise<Uint8Array> {
  const { large } = planRange(store, request);
  assert.ok(large !== undefined, "the range is large");
  assert.ok(store.isHeldBelow(Number.POSITIVE_INFINITY));
  const reader = await store.backend.pin();
  for (let i = 0; !large.prepare(reader); i++) {
    assert.ok(i < 10_000);
    between();
  }
  assert.ok(!store.isHeldBelow(Number.POSITIVE_INFINITY));
  const chunks: Uint8Array[] = [];
  for (let piece = large.nextChunk(reader, header, 4000); piece !== undefined;) {
    assert.ok(piece.length < 6000);
    chunks.push(piece);
    between();
    piece = large.nextChunk(reader, header, 4000);
  }
  assert.equal(large.nextChunk(reader, header), undefined);
  large.close();
  reader.release();
  const whole = concatBytes(chunks);
  assert.equal(whole.length, large.messageBytes(header));
  return whole;
}

const store = filledStore();
const OLD = KEYS + 500;

const REQUESTS: Readonly<Record<string, Partial<RangeRequest>>> = {
  everything: {},
  "an old revision": { revision: OLD },
  "a limit": { limit: 3000 },
  "a limit beyond the end": { limit: 100_000 },
  "an old revision with a limit": { revision: OLD, limit: 2500 },
  "keys only": { keysOnly: true },
  "keys only of an old revision": { keysOnly: true, revision: OLD, limit: 4000 },
  "descending keys": { sortOrder: SortOrder.DESCEND },
  "descending keys with a limit": { sortOrder: SortOrder.DESCEND, limit: 10 },
  "ascending keys": { sortOrder: SortOrder.ASCEND },
  "order by version": { sortTarget: SortTarget.VERSION, sortOrder: SortOrder.ASCEND },
  "order by creation": { sortTarget: SortTarget.CREATE, sortOrder: SortOrder.DESCEND, limit: 2222 },
  "order by change": { sortTarget: SortTarget.MOD, sortOrder: SortOrder.DESCEND },
  "order by value": { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND },
  "order by value, descending": { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.DESCEND, limit: 3333 },
  "order by value of keys only": { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND, keysOnly: true },
  "a sort target without an order": { sortTarget: SortTarget.MOD, limit: 2100 },
  "filters by change": { minModRevision: 1000, maxModRevision: 7000 },
  "filters by creation, with a limit": { minCreateRevision: 100, maxCreateRevision: 5500, limit: 50 },
  "filters that pass nothing": { minModRevision: 1_000_000 },
};

for (const [name, fields] of Object.entries(REQUESTS)) {
  test(`a large range encoded in chunks equals the same range run synchronously: ${name}`, async () => {
    const request = RangeRequest.create({ ...ALL, ...fields });
    assert.equal(
      latin1(await inChunks(store, request)),
      latin1(encodeRangeResponse(executeRange(store, request), header)),
    );
  });
}

test("a large range is not disturbed by writes and compactions while it is read", async () => {
  const busy = filledStore();
  const request = RangeRequest.create({ ...ALL, revision: OLD });
  const expected = encodeRangeResponse(executeRange(busy, request), header);
  const { revision } = busy;
  let compactedEntries = 0;
  const steps = new Set<CompactionStep>();
  let i = 0;
  const got = await inChunks(busy, request, () => {
    i++;
    if (i === 1) {
      busy.scheduleCompaction(busy.revision);
      busy.backend.endBatch();
    }
    for (let k = 0; k < 20; k++) {
      const key = keyOf(i * 20 + k);
      write(busy, (s) => (k % 2 === 0 ? s.put(latin1(key), key, EMPTY_BYTES, 0n) : s.deleteRange(latin1(key), "")));
    }
    const job = busy.compaction;
    if (job === undefined) return;
    steps.add(compactionStep(busy, 1000, job));
    compactedEntries = job.deletedEntries;
  });
  assert.ok(steps.has(CompactionStep.Waiting) && steps.has(CompactionStep.Entries));
  assert.ok(compactedEntries > 1000);
  assert.equal(latin1(got), latin1(expected));
  assert.equal(RangeResponse.decode(got).header!.revision, revision);
});

test("small ranges are executed immediately", () => {
  for (const fields of [{ limit: 500 }, { countOnly: true }, { limit: 1, revision: OLD }]) {
    const request = RangeRequest.create({ ...ALL, ...fields });
    const { result } = planRange(store, request);
    assert.deepEqual(result, executeRange(store, request));
  }
  assert.equal(store.isHeldBelow(Number.POSITIVE_INFINITY), false);
});

test("a range that starts with more deleted keys than one slice examines still finds the keys after them", async () => {
  const cleared = new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c });
  const putMany = (s: Store): void => {
    for (let i = 0; i < 20_001; i++) s.put(`a${i}`, utf8(`a${i}`), EMPTY_BYTES, 0n);
  };
  write(cleared, (s) => void s.put("b", utf8("b"), EMPTY_BYTES, 0n));
  write(cleared, putMany);
  write(cleared, (s) => void s.deleteRange("a", "b"));
  const { revision } = cleared;
  // Put the keys again. Otherwise the scan would skip the deleted keys in whole blocks.
  write(cleared, putMany);
  const request = RangeRequest.create({ ...ALL, revision });
  const expected = encodeRangeResponse(executeRange(cleared, request), header);
  assert.equal(RangeResponse.decode(expected).kvs.length, 1);
  assert.equal(latin1(await inChunks(cleared, request)), latin1(expected));
});

test("a few keys with large values make a large range, at old revisions too", async () => {
  const wide = new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c });
  for (let round = 0; round < 2; round++) {
    for (let i = 0; i < 20; i++) {
      write(wide, (s) => void s.put(latin1(keyOf(i)), keyOf(i), new Uint8Array(100_000 >> (8 * round)), 0n));
    }
  }
  assert.ok(planRange(wide, RangeRequest.create(ALL)).result !== undefined);
  const { large } = planRange(wide, RangeRequest.create({ ...ALL, revision: 21 }));
  assert.ok(large !== undefined);
  large.close();
  assert.equal(wide.isHeldBelow(Number.POSITIVE_INFINITY), false);
});

/** Reference implementation: etcd's chunking loop, which runs one whole range per chunk. */
function naiveStream(request: RangeRequest, targetBytes: number): RangeResponse[] {
  const total = request.limit === 0 ? Number.MAX_SAFE_INTEGER : request.limit;
  const chunks: RangeResponse[] = [];
  let { key } = request;
  let limit = Math.min(10, total);
  let sent = 0;
  for (;;) {
    const result = executeRange(store, RangeRequest.create({ ...request, key, limit }));
    const kvs = result.kvs.map((kv) => KeyValue.decode(kv.slice()));
    sent += kvs.length;
    const next = concatBytes([kvs.at(-1)?.key ?? key, new Uint8Array(1)]);
    const { more, revision } = result;
    if (!more || sent === total) {
      const rest = more
        ? executeRange(store, RangeRequest.create({ ...request, key: next, countOnly: true })).count
        : 0;
      const whole = { ...ids, revision, raftTerm: 7 };
      chunks.push(RangeResponse.create({ header: whole, kvs, more, count: sent + rest }));
      return chunks;
    }
    chunks.push(RangeResponse.create({ kvs }));
    const sized = RangeResponse.create({ kvs, more, count: limit + 1 });
    const size = RangeResponse.encode({
      ...sized,
      header: { clusterId: 0n, memberId: 0n, revision, raftTerm: 0 },
    }).length;
    limit = Math.min(adjustedChunkKeys(limit, size, targetBytes), total - sent);
    key = next;
  }
}

const STREAMS: Readonly<Record<string, Partial<RangeRequest>>> = {
  everything: {},
  "an old revision": { revision: OLD },
  "a limit within the first chunk": { limit: 7 },
  "a limit at a chunk's end": { limit: 10 },
  "a limit": { limit: 1234 },
  "keys only": { keysOnly: true },
  "a single key": { key: keyOf(1), rangeEnd: EMPTY_BYTES },
  "no key": { key: utf8("nothing"), rangeEnd: EMPTY_BYTES },
};

for (const [name, fields] of Object.entries(STREAMS)) {
  test(`RangeStream returns the same chunks as etcd: ${name}`, () => {
    for (const targetBytes of [1, 3000, 20_000, 1_572_864]) {
      const request = RangeRequest.create({ ...ALL, ...fields });
      const stream = new RangeStream(store, request, targetBytes);
      const chunks: string[] = [];
      for (let i = 0; !stream.isDone; i++) {
        assert.ok(i < 10_000);
        const bytes = stream.step(header);
        if (bytes !== undefined) chunks.push(latin1(bytes));
      }
      const expected = naiveStream(request, targetBytes);
      assert.deepEqual(
        chunks,
        expected.map((rangeResponse) => latin1(RangeStreamResponse.encode({ rangeResponse }))),
      );
    }
  });
}

test("a count-only RangeStream returns one chunk with the count", () => {
  const stream = new RangeStream(store, RangeRequest.create({ ...ALL, countOnly: true }), 1000);
  const { rangeResponse } = RangeStreamResponse.decode(stream.step(header)!);
  assert.ok(stream.isDone);
  assert.equal(rangeResponse!.count, executeRange(store, RangeRequest.create(ALL)).count);
  assert.deepEqual(rangeResponse!.kvs, []);
});

test("a RangeStream without an explicit revision reads the state at its start, and fails if that revision is compacted", () => {
  const busy = filledStore();
  const { count } = executeRange(busy, RangeRequest.create(ALL));
  const stream = new RangeStream(busy, RangeRequest.create(ALL), 20_000);
  const keys: string[] = [];
  let last: RangeResponse | undefined;
  while (!stream.isDone) {
    const bytes = stream.step(header);
    if (bytes !== undefined) {
      last = RangeStreamResponse.decode(bytes).rangeResponse!;
      keys.push(...last.kvs.map((kv) => latin1(kv.key)));
    }
    write(busy, (s) => void s.deleteRange("key/", "key0"));
  }
  assert.equal(keys.length, count);
  assert.equal(last!.count, count);
  assert.deepEqual(keys, keys.toSorted());

  const toDelete = new RangeStream(store, RangeRequest.create({ ...ALL, revision: OLD }), 20_000);
  toDelete.step(header);
  store.scheduleCompaction(store.revision);
  assert.throws(
    () => toDelete.step(header),
    (error) => error instanceof EtcdError && error.kind === "Compacted",
  );
});

test("a large range of the newest revision delays no compaction, and is not disturbed by it", async () => {
  const busy = filledStore();
  const request = RangeRequest.create(ALL);
  const expected = encodeRangeResponse(executeRange(busy, request), header);
  const steps: CompactionStep[] = [];
  const got = await inChunks(busy, request, () => {
    if (steps.length === 0) {
      busy.scheduleCompaction(busy.revision);
      busy.backend.endBatch();
    }
    if (busy.compaction !== undefined) steps.push(compactionStep(busy, 1000));
  });
  assert.ok(!steps.includes(CompactionStep.Waiting) && steps.includes(CompactionStep.Done));
  assert.equal(latin1(got), latin1(expected));
});

/** Simulates a slow disk: each value is in its own page, and reading one takes a millisecond. */
class ColdBackend extends MemoryBackend {
  override get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    this.waitedMs++;
    return super.get(bucket, key);
  }
}

test("a few hundred keys on a slow disk are read in slices, not in one event-loop iteration", () => {
  const cold = new Store({ backend: new ColdBackend(), leases: new NoLeases(), crc32c });
  for (let i = 0; i < 300; i++) write(cold, (s) => void s.put(latin1(keyOf(i)), keyOf(i), utf8("value"), 0n));
  const before = cold.backend.waitedMs;
  const { large } = planRange(cold, RangeRequest.create(ALL));
  assert.ok(large !== undefined);
  large.close();
  assert.ok(cold.backend.waitedMs < before + 10);
  for (const small of [{ limit: 3 }, { keysOnly: true }, { countOnly: true }])
    assert.ok(planRange(cold, RangeRequest.create({ ...ALL, ...small })).result !== undefined);

  // The size of an old version is known only by reading it.
  const { revision } = cold;
  for (let i = 0; i < 300; i++) write(cold, (s) => void s.put(latin1(keyOf(i)), keyOf(i), utf8("newer"), 0n));
  for (const sortOrder of [SortOrder.NONE, SortOrder.ASCEND]) {
    const request = RangeRequest.create({ ...ALL, revision, sortOrder, sortTarget: SortTarget.VALUE });
    const old = planRange(cold, request).large!;
    for (let isReady = false; !isReady;) {
      const { waitedMs } = cold.backend;
      isReady = old.prepare(cold.backend);
      assert.ok(cold.backend.waitedMs < waitedMs + 10);
    }
    assert.ok(old.messageBytes(header) > 300 * keyOf(0).length);
  }

  const stream = new RangeStream(cold, RangeRequest.create(ALL), 1e6);
  let keys = 0;
  while (!stream.isDone) {
    const { waitedMs } = cold.backend;
    const chunk = stream.step(header);
    assert.ok(cold.backend.waitedMs < waitedMs + 10);
    if (chunk !== undefined) keys += RangeStreamResponse.decode(chunk).rangeResponse!.kvs.length;
  }
  assert.equal(keys, 300);
});

test("one step of a write waits only a few milliseconds for a slow disk, for compared values and for previous values", () => {
  const store = new Store({ backend: new ColdBackend(), leases: new NoLeases(), crc32c });
  for (let i = 0; i < 300; i++) write(store, (s) => void s.put(latin1(keyOf(i)), keyOf(i), utf8("value"), 0n));
  const compare = [Compare.create({ ...ALL, target: CompareTarget.VALUE, value: utf8("value") })];
  const success = [RequestOp.create({ requestPut: PutRequest.create({ key: utf8("new") }) })];
  const deletion = DeleteRangeRequest.create({ ...ALL, prevKv: true });
  const writes = [
    () => new TxnInSteps(store, TxnRequest.create({ compare, success }), true, 500),
    () => new LongDeleteRange(store, deletion, true, 200),
  ];
  for (const begin of writes) {
    const long = begin();
    for (let isReady = false; !isReady;) {
      const { waitedMs } = store.backend;
      isReady = long.step();
      assert.ok(store.backend.waitedMs < waitedMs + 30, `${store.backend.waitedMs - waitedMs} ms`);
    }
    assert.equal(long.finish(header).events.length, begin === writes[0] ? 1 : 301);
    store.backend.endBatch();
  }
});

test("a large range in a write transaction waits only a few milliseconds at a time for a slow disk", () => {
  const store = new Store({ backend: new ColdBackend(), leases: new NoLeases(), crc32c });
  // With more keys, the write would defer reading the values.
  for (let i = 0; i < 800; i++) write(store, (s) => void s.put(latin1(keyOf(i)), keyOf(i), new Uint8Array(200), 0n));
  const success = [RequestOp.create({ requestRange: RangeRequest.create(ALL) })];
  const txn = new TxnInSteps(store, TxnRequest.create({ success }), true, 500);
  for (let isRead = false; !isRead;) {
    const { waitedMs } = store.backend;
    isRead = txn.step();
    assert.ok(store.backend.waitedMs < waitedMs + 30, `${store.backend.waitedMs - waitedMs} ms`);
  }
  assert.equal(store.backend.waitedMs, 800);
});

test("long values that differ only at their end are sorted a few at a time, without being kept in memory", () => {
  const wide = new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c });
  for (let i = 0; i < 100; i++) {
    const value = new Uint8Array(200_000).fill(200 - i, -1);
    write(wide, (s) => void s.put(latin1(keyOf(i)), keyOf(i), value, 0n));
  }
  const order = { sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND };
  const large = planRange(wide, RangeRequest.create({ ...ALL, ...order, keysOnly: true })).large!;
  let slices = 0;
  for (; !large.prepare(wide.backend); slices++) assert.ok(large.heldBytes < 500_000, `${large.heldBytes}`);
  const { kvs } = RangeResponse.decode(large.nextChunk(wide.backend, header)!);
  assert.deepEqual(
    kvs.map(({ key }) => latin1(key)),
    Array.from({ length: 100 }, (_, i) => latin1(keyOf(99 - i))),
  );
  assert.ok(slices >= 50, `${slices} slices`);
});
