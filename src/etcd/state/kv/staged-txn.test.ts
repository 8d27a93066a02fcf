import assert from "node:assert/strict";
import { test } from "node:test";
import { applyTxn } from "../../../../test/support/apply-txn.ts";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { CountingBackend } from "../../../../test/support/memory-backend.ts";
import { utf8 } from "../../../base/bytes.ts";
import { itemsOf } from "../../../base/collections/sequence.ts";
import { crc32c } from "../../../base/crc32c.ts";
import {
  CompareResult,
  CompareTarget,
  SortOrder,
  SortTarget,
  TxnRequest,
  TxnResponse,
} from "../../../base/proto/generated/rpc.ts";
import { Store } from "../mvcc/store.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import { inOneBuffer } from "./encoded-chunks.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";
import { TxnInSteps } from "./txn.ts";

function filledStore(valueBytes = 500): { store: Store; backend: CountingBackend } {
  const backend = new CountingBackend();
  const store = new Store({ backend, leases: new MapLeases(), crc32c });
  for (const value of ["old".padEnd(valueBytes), "new".padEnd(valueBytes)]) {
    store.beginWrite();
    for (const letter of "abc")
      for (let i = 0; i < 500; i++) store.put(`${letter}${i}`, utf8(`${letter}${i}`), utf8(value), 0n);
    store.endWrite();
  }
  return { store, backend };
}

const header = (): ResponseHeaderEncoder => new ResponseHeaderEncoder({ clusterId: 1n, memberId: 1n }, 1);
const put = (key: string) => ({ requestPut: { key: utf8(key), value: utf8("put") } });
const range = (key: string, rangeEnd: string, more = {}) => ({
  requestRange: { key: utf8(key), rangeEnd: utf8(rangeEnd), ...more },
});
const deletion = (key: string, rangeEnd: string) => ({
  requestDeleteRange: { key: utf8(key), rangeEnd: utf8(rangeEnd) },
});
const fieldsOf = ({ key, isDelete, isCreate, modRevision, subRevision, kv }: WatchEvent): WatchEvent => ({
  key,
  isDelete,
  isCreate,
  modRevision,
  subRevision,
  kv,
});
const byVersion = { sortOrder: SortOrder.DESCEND, sortTarget: SortTarget.VERSION, limit: 3 };

const cases = {
  "in front of all writes": [range("a", "b"), put("a5")],
  "behind writes of other keys": [put("x"), deletion("b", "c"), range("a", "b"), put("a5")],
  "behind writes of their own keys": [
    put("a5"),
    range("a", "b"),
    deletion("b", "c"),
    range("b", "c"),
    range("c", "d"),
    range("b", "\0"),
  ],
  "of an older revision, behind writes": [put("a5"), range("a", "b", { revision: 2 })],
  "sorted, filtered, limited, without values, counted": [
    put("x"),
    range("a", "c", byVersion),
    range("a", "c", { ...byVersion, limit: 1 }),
    range("a", "c", { keysOnly: true, limit: 300 }),
    range("a", "\0", { countOnly: true }),
    range("b", "c", { minModRevision: 3 }),
  ],
  "in nested transactions": [
    { requestTxn: { success: [put("a5")] } },
    { requestTxn: { success: [range("a", "b"), range("b", "c")] } },
  ],
} as const;

for (const [name, success] of Object.entries(cases))
  test(`large ranges in a transaction return the same response in many steps as in one: ${name}`, () => {
    const request = TxnRequest.decode(TxnRequest.encode({ success: [...success] }));
    const twin = filledStore().store;
    const expected = applyTxn(twin, request, header());
    const { store } = filledStore();
    const write = new TxnInSteps(store, request, true, 20);
    let turns = 1;
    while (!write.step()) turns++;
    assert.ok(turns > 10, `${turns} turns`);
    const made = write.finish(header());
    const response = inOneBuffer(made.response!);
    assert.deepEqual(TxnResponse.decode(response), TxnResponse.decode(inOneBuffer(expected.response!)));
    assert.deepEqual(response, expected.response);
    assert.deepEqual(itemsOf(made.events).map(fieldsOf), itemsOf(expected.events).map(fieldsOf));
    assert.deepEqual(store.counts, twin.counts);
  });

const hundred = Array.from({ length: 100 }, (_, i) => utf8(`a${i}`));
const heavy = {
  ranges: [put("x"), range("a", "b", { revision: 2 }), range("b", "c"), range("a", "a1"), range("c", "d")],
  "a range over its own put": [put("a5"), range("a", "b")],
  "a deletion behind a put and a get": [
    put("x"),
    range("y", ""),
    { requestDeleteRange: { key: utf8("a"), rangeEnd: utf8("b"), prevKv: true } },
  ],
  "puts that return old values": hundred.map((key) => ({ requestPut: { key, prevKv: true } })),
  "puts that keep old values": hundred.map((key) => ({ requestPut: { key, ignoreValue: true } })),
  "deletions of single keys": hundred.map((key) => ({ requestDeleteRange: { key, prevKv: true } })),
};

for (const [name, success] of Object.entries(heavy))
  test(`no step of a transaction exceeds its key budget, and no revision stays held: ${name}`, () => {
    const { store, backend } = filledStore();
    const request = TxnRequest.decode(TxnRequest.encode({ success }));
    const write = new TxnInSteps(store, request, true, 20);
    for (let isDone = false; !isDone;) {
      backend.reads = 0;
      isDone = write.step();
      assert.ok(backend.reads <= 80, `${backend.reads} reads in one turn`);
    }
    backend.reads = 0;
    const { response } = write.finish(header());
    assert.equal(backend.reads, 0);
    const twin = filledStore().store;
    assert.deepEqual(inOneBuffer(response!), applyTxn(twin, request, header()).response);
    assert.deepEqual(store.counts, twin.counts);
    assert.equal(store.isHeldBelow(Number.POSITIVE_INFINITY), false);
  });

for (const [name, more] of Object.entries({ "a count": { countOnly: true }, "a short page": { limit: 1 } }))
  test(`${name} at an older revision takes several steps when many keys have been deleted since`, () => {
    const [store, twin] = [0, 1].map(() => {
      const filled = filledStore().store;
      filled.deleteKeys(Array.from({ length: 1500 }, (_, i) => `${"abc"[i % 3]}${Math.floor(i / 3)}`).slice(3));
      return filled;
    });
    const success = [put("x"), range("a", "d", { revision: 3, ...more })];
    const request = TxnRequest.decode(TxnRequest.encode({ success }));
    const write = new TxnInSteps(store!, request, true, 20);
    let turns = 1;
    while (!write.step()) turns++;
    assert.ok(turns > 3, `${turns} turns`);
    assert.deepEqual(inOneBuffer(write.finish(header()).response!), applyTxn(twin!, request, header()).response);
  });

for (const [name, op] of Object.entries({ range: range("a", "d"), deletion: deletion("a", "d") }))
  test(`a ${name} of few keys among many deleted ones takes several steps`, () => {
    const [store, twin] = [0, 1].map(() => {
      const filled = filledStore().store;
      const keys = Array.from({ length: 1500 }, (_, i) => `${"abc"[i % 3]}${Math.floor(i / 3)}`).sort();
      filled.deleteKeys(keys.filter((_, i) => i % 100 > 0));
      return filled;
    });
    const request = TxnRequest.decode(TxnRequest.encode({ success: [put("x"), op] }));
    const write = new TxnInSteps(store!, request, true, 20);
    let turns = 1;
    while (!write.step()) turns++;
    assert.ok(turns > 3, `${turns} turns`);
    assert.deepEqual(inOneBuffer(write.finish(header()).response!), applyTxn(twin!, request, header()).response);
  });

test("many gets of a large value that the transaction itself puts take several steps", () => {
  const gets = Array.from({ length: 100 }, () => range("x", ""));
  const success = [{ requestPut: { key: utf8("x"), value: new Uint8Array(100_000) } }, ...gets];
  const write = new TxnInSteps(filledStore().store, TxnRequest.decode(TxnRequest.encode({ success })), true, 500);
  assert.equal(write.step(), false);
});

/**
 * Returns the maximum number of backend reads in one step, and the number of steps. Checks the response and the
 * counters against the same transaction run in one step.
 */
function stepsOf(init: Parameters<typeof TxnRequest.encode>[0], valueBytes: number): { reads: number; steps: number } {
  const request = TxnRequest.decode(TxnRequest.encode(init));
  const [{ store, backend }, twin] = [filledStore(valueBytes), filledStore(valueBytes).store];
  const write = new TxnInSteps(store, request, true, 20);
  const reads: number[] = [];
  for (let isDone = false; !isDone; reads.push(backend.reads)) {
    backend.reads = 0;
    isDone = write.step();
  }
  assert.deepEqual(inOneBuffer(write.finish(header()).response!), applyTxn(twin, request, header()).response);
  assert.deepEqual(store.counts, twin.counts);
  return { reads: Math.max(...reads), steps: reads.length };
}

test("single-key compares are divided into steps by value size, and each is evaluated once", () => {
  const differs = { target: CompareTarget.VALUE, result: CompareResult.NOT_EQUAL, value: utf8("x") };
  const compare = hundred.map((key) => ({ key, ...differs }));
  assert.deepEqual(stepsOf({ compare, success: [put("x")] }, 10), { reads: 20, steps: 5 });
  assert.deepEqual(stepsOf({ compare, success: [put("x")] }, 9000), { reads: 4, steps: 25 });
  const success = compare.map((one) => ({ requestTxn: { compare: [one] } }));
  assert.ok(stepsOf({ success }, 9000).reads <= 4);
  const onRange = { key: utf8("b"), rangeEnd: utf8("c"), ...differs };
  assert.ok(stepsOf({ compare: [compare[0]!, onRange], success: [put("x")] }, 10).steps > 10);
});

test("puts are divided into steps by the size of the values that they replace", () => {
  const success = heavy["puts that return old values"];
  assert.deepEqual(stepsOf({ success }, 10), { reads: 20, steps: 6 });
  assert.deepEqual(stepsOf({ success }, 9000), { reads: 4, steps: 26 });
});
