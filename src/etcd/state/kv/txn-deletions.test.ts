import assert from "node:assert/strict";
import { test } from "node:test";
import { CountedLeases, MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { EMPTY_BYTES, utf8 } from "../../../base/bytes.ts";
import { itemsOf } from "../../../base/collections/sequence.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { TxnRequest, TxnResponse } from "../../../base/proto/generated/rpc.ts";
import type { Bucket, SortedEntries } from "../mvcc/backend.ts";
import { Store } from "../mvcc/store.ts";
import { inOneBuffer } from "./encoded-chunks.ts";
import { checkTxnRequest } from "./request-validation.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";
import { TxnInSteps } from "./txn.ts";

const put = (key: string) => ({ requestPut: { key: utf8(key) } });
const deletion = (key: string, rangeEnd: string) => ({
  requestDeleteRange: { key: utf8(key), rangeEnd: utf8(rangeEnd) },
});

/** A store with 2000 keys under each of the given letters. */
function filledStore(leases: MapLeases, letters: string, backend: MemoryBackend = new MemoryBackend()): Store {
  const store = new Store({ backend, leases, crc32c });
  store.beginWrite();
  for (const letter of letters)
    for (let i = 0; i < 2000; i++) store.put(`${letter}${i}`, utf8(`${letter}${i}`), EMPTY_BYTES, 0n);
  store.endWrite();
  return store;
}

test("no step of a transaction deletes more keys than its budget, wherever the deletions are in the transaction", () => {
  let work = 0;
  const store = filledStore(new CountedLeases(() => work++), "abc");
  const inner = { success: [deletion("a5", ""), deletion("b", "c")] };
  const success = [put("x"), deletion("a", "b"), put("y"), { requestTxn: inner }, deletion("c", "d")];
  const write = new TxnInSteps(store, TxnRequest.decode(TxnRequest.encode({ success })), false, 100);
  for (let isDone = false; !isDone;) {
    work = 0;
    isDone = write.step();
    assert.ok(work <= 100, `${work} keys in one turn`);
  }
  work = 0;
  const { events } = write.finish(undefined);
  assert.equal(work, 2, "only the leases of the two puts are left");
  assert.equal(events.length, 6002);
  assert.ok(itemsOf(events).every(({ subRevision }, i) => subRevision === i));
  assert.equal(store.index.liveKeys, 2);
});

test("small deletions before a large one reach the backend together with it", () => {
  let copied = 0;
  class CountingBackend extends MemoryBackend {
    override append(bucket: Bucket, entries: SortedEntries): void {
      copied++;
      super.append(bucket, entries);
    }
  }
  const store = filledStore(new MapLeases(), "ab", new CountingBackend());
  const success = [...Array.from({ length: 1000 }, (_, i) => deletion(`b${i}`, "")), deletion("a", "b")];
  const write = new TxnInSteps(store, TxnRequest.decode(TxnRequest.encode({ success })), false, 500);
  while (!write.step());
  assert.equal(write.finish(undefined).events.length, 3000);
  assert.equal(store.index.liveKeys, 1000);
  assert.equal(copied, 1);
});

test("a range before a large deletion finds the keys, and an unbounded deletion removes what was put before it", () => {
  const count = { requestRange: { key: utf8("a"), rangeEnd: utf8("b"), countOnly: true } };
  for (const [success, counted, left] of [
    [[put("x"), count, deletion("a", "b")], 2000, 1],
    [[deletion("a5", ""), count, deletion("a", "b"), put("x")], 1999, 1],
    [[count, put("x"), deletion("a", "\0")], 2000, 0],
  ] as const) {
    const store = filledStore(new MapLeases(), "a");
    const write = new TxnInSteps(store, TxnRequest.decode(TxnRequest.encode({ success })), true, 100);
    while (!write.step());
    const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 1n }, 1);
    const { responses } = TxnResponse.decode(inOneBuffer(write.finish(header).response!));
    assert.equal(responses.find(({ responseRange }) => responseRange !== undefined)!.responseRange!.count, counted);
    assert.equal(store.index.liveKeys, left);
  }
});

test("a large deletion removes keys that an earlier nested transaction put", () => {
  for (const key of ["a", "a5"]) {
    const store = filledStore(new MapLeases(), "a");
    const success = [{ requestTxn: { success: [put(key)] } }, { requestTxn: { success: [deletion("a", "b")] } }];
    const request = TxnRequest.decode(TxnRequest.encode({ success }));
    checkTxnRequest(request, 128);
    const write = new TxnInSteps(store, request, false, 100);
    while (!write.step());
    const { events } = write.finish(undefined);
    assert.equal(itemsOf(events).filter((event) => event.key === key).length, 2);
    assert.equal(store.index.liveKeys, 0);
  }
});

test("a key that is put with another lease and then deleted is attached to neither lease", () => {
  const leases = new MapLeases();
  const store = filledStore(leases, "a");
  for (const lease of [1n, 2n]) leases.keys.set(lease, new Set());
  const putWith = (lease: bigint) => ["0", "a5"].map((key) => ({ requestPut: { key: utf8(key), lease } }));
  for (const success of [putWith(1n), [...putWith(2n), deletion("a", "\0")]]) {
    const write = new TxnInSteps(store, TxnRequest.decode(TxnRequest.encode({ success })), false, 100);
    while (!write.step());
    write.finish(undefined);
  }
  assert.deepEqual([...leases.keys.values()], [new Set(), new Set(["0"])]);
  assert.deepEqual([leases.leaseOf("0"), leases.leaseOf("a5")], [2n, 0n]);
});
