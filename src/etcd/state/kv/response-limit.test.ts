import assert from "node:assert/strict";
import { test } from "node:test";
import { applyTxn } from "../../../../test/support/apply-txn.ts";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { answerReadonlyTxn } from "../../../../test/support/readonly-txn.ts";
import { latin1, utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import {
  DeleteRangeRequest,
  RangeRequest,
  SortOrder,
  SortTarget,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import { Bucket } from "../mvcc/backend.ts";
import { Store } from "../mvcc/store.ts";
import type { Applied } from "./applied.ts";
import { applyDeleteRange } from "./delete-range.ts";
import { EncodedChunks } from "./encoded-chunks.ts";
import { LargeRange } from "./large-range.ts";
import { planRange } from "./range-plan.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";
import { RANGE_METADATA_BYTES_MIN, ResponseBudget, refuseWriteResponse } from "./response-limit.ts";
import { TxnInSteps } from "./txn.ts";

const KEYS = 2500;
const ALL = { key: utf8("k"), rangeEnd: utf8("l") };
const TOO_LONG = {
  code: GrpcCode.ResourceExhausted,
  message: /^grpc: trying to send message larger than max \(2\d{9} vs\. 2147483647\)$/,
};
const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });

/** A backend that returns a megabyte for every key. */
class Heavy extends MemoryBackend {
  readonly #stored: Uint8Array = new Uint8Array(1_000_000);

  override get(bucket: Bucket, key: Uint8Array): Uint8Array | undefined {
    return bucket === Bucket.Key ? this.#stored : super.get(bucket, key);
  }
}

function heavyStore(): Store {
  const store = new Store({ backend: new Heavy(), leases: new MapLeases(), crc32c });
  for (let round = 0; round < 2; round++) {
    store.beginWrite();
    for (let i = 0; i < KEYS; i++) store.put(`k${i}`, utf8(`k${i}`), utf8("v"), 0n);
    store.endWrite();
  }
  return store;
}

function checkApplied({ response, events, error }: Applied, changes: number): void {
  assert.equal(response, undefined);
  assert.equal(events.length, changes);
  assert.equal(error?.code, TOO_LONG.code);
  assert.match(error.message, TOO_LONG.message);
}

test("a write whose response exceeds the message limit is applied, and its caller gets an error", () => {
  const store = heavyStore();
  const success = [{ requestPut: { key: utf8("x"), value: utf8("y") } }, { requestRange: ALL }];
  checkApplied(applyTxn(store, TxnRequest.decode(TxnRequest.encode({ success })), header), 1);
  assert.ok(store.index.get(latin1(utf8("x")))?.isLive);
  checkApplied(applyDeleteRange(store, DeleteRangeRequest.create({ ...ALL, prevKv: true }), header), KEYS);
});

test("a read whose response exceeds the message limit is rejected", () => {
  const store = heavyStore();
  // The index knows the sizes of the newest versions. Older ones are read from the backend.
  const requestRange = RangeRequest.create({ ...ALL, revision: store.revision - 1 });
  // Each half fits on its own.
  const half = { requestRange: { ...requestRange, limit: KEYS / 2 } };
  for (const success of [[{ requestRange }], [half, half]])
    assert.throws(() => answerReadonlyTxn(store, TxnRequest.decode(TxnRequest.encode({ success })), header), TOO_LONG);
  const { large } = planRange(store, requestRange);
  while (!large!.prepare(store.backend));
  assert.throws(() => large!.messageBytes(header), TOO_LONG);
});

test("a staged transaction encodes no more ranges than fit into one message together", (t) => {
  const store = heavyStore();
  const { mock } = t.mock.method(LargeRange.prototype, "nextChunk");
  const range = (limit: number) => ({ requestRange: { ...ALL, limit, revision: store.revision - 1 } });
  const success = [range(2), range(2146), range(1), { requestPut: { key: utf8("x") } }];
  const write = new TxnInSteps(store, TxnRequest.decode(TxnRequest.encode({ success })), true, 500);
  while (!write.step()) assert.ok(mock.callCount() <= 4, "pieces of more than the first range");
  checkApplied(write.finish(header), 1);
});

test("a staged write keeps its response within the store's memory limit for any operation, and is still applied", (t) => {
  const { mock: added } = t.mock.method(EncodedChunks.prototype, "add");
  const keys = Array.from({ length: 100 }, (_, i) => utf8(`k${i}`));
  const cases: [changes: number, ops: Parameters<typeof TxnRequest.encode>[0]["success"]][] = [
    [100, keys.map((key) => ({ requestPut: { key, prevKv: true } }))],
    [100, keys.map((key) => ({ requestDeleteRange: { key, prevKv: true } }))],
    [100, [{ requestDeleteRange: { ...ALL, prevKv: true } }]],
    [1, [{ requestPut: { key: utf8("x") } }, ...keys.map((key) => ({ requestRange: { key } }))]],
    [
      1,
      [
        { requestPut: { key: utf8("x") } },
        { requestRange: { ...ALL, sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND } },
      ],
    ],
  ];
  for (const [changes, success] of cases) {
    const store = new Store({
      backend: new MemoryBackend(),
      leases: new MapLeases(),
      crc32c,
      responseBytesMax: 100_000,
    });
    store.beginWrite();
    for (const key of keys) store.put(latin1(key), key, new Uint8Array(10_000), 0n);
    store.endWrite();
    added.resetCalls();
    const write = new TxnInSteps(store, TxnRequest.decode(TxnRequest.encode({ success })), true, 20);
    while (!write.step());
    const { response, events, error } = write.finish(header);
    assert.deepEqual([response, events.length], [undefined, changes]);
    assert.match(String(error?.message), /larger than max \(\d+ vs\. 100000\)/);
    assert.ok(added.calls.reduce((bytes, call) => bytes + call.arguments[0].length, 0) <= 100_000);
  }
});

test("values that are read only for sorting do not count towards a write's response limit", () => {
  const store = new Store({ backend: new MemoryBackend(), leases: new MapLeases(), crc32c, responseBytesMax: 100_000 });
  store.beginWrite();
  for (let i = 0; i < 100; i++) store.put(`k${i}`, utf8(`k${i}`), new Uint8Array(10_000).fill(100 - i), 0n);
  store.endWrite();
  const requestRange = { ...ALL, limit: 2, sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND };
  const success = [{ requestPut: { key: utf8("x") } }, { requestRange }];
  const write = new TxnInSteps(store, TxnRequest.decode(TxnRequest.encode({ success })), true, 20);
  while (!write.step());
  const { response, error } = write.finish(header);
  assert.deepEqual([error, Math.round(response!.length / 10_000)], [undefined, 2]);
});

test("a write abandons a range whose keys cannot be sorted in memory, and is still applied", (t) => {
  const store = new Store({ backend: new MemoryBackend(), leases: new MapLeases(), crc32c, responseBytesMax: 100_000 });
  store.beginWrite();
  for (let i = 0; i < 1000; i++) store.put(`k${i}`, utf8(`k${i}`), utf8("v"), 0n);
  store.endWrite();
  t.mock.getter(LargeRange.prototype, "heldBytes", () => RANGE_METADATA_BYTES_MIN + 1);
  const { mock: prepared } = t.mock.method(LargeRange.prototype, "prepare");
  const requestRange = { ...ALL, limit: 2, sortTarget: SortTarget.VALUE, sortOrder: SortOrder.ASCEND };
  const success = [{ requestRange }, { requestPut: { key: utf8("x") } }];
  const write = new TxnInSteps(store, TxnRequest.decode(TxnRequest.encode({ success })), true, 20);
  while (!write.step());
  const { response, events, error } = write.finish(header);
  assert.deepEqual([response, events.length, prepared.callCount()], [undefined, 1, 1]);
  assert.match(String(error?.message), /larger than max \(\d+ vs\. 100000\)/);
});

test("a response may be exactly as large as the store's limit, and a deletion's response may not exceed it", () => {
  const store = new Store({ backend: new MemoryBackend(), leases: new MapLeases(), crc32c, responseBytesMax: 100 });
  const responseBudget = new ResponseBudget(store);
  assert.deepEqual(
    [responseBudget.take(100), responseBudget.take(1), refuseWriteResponse(store, 100)],
    [true, false, undefined],
  );
  store.beginWrite();
  store.put("k", utf8("k"), new Uint8Array(100), 0n);
  store.endWrite();
  const { events, error } = applyDeleteRange(store, DeleteRangeRequest.create({ ...ALL, prevKv: true }), header);
  assert.deepEqual([events.length, error?.code], [1, GrpcCode.ResourceExhausted]);
});
