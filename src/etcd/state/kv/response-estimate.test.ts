import assert from "node:assert/strict";
import { test } from "node:test";
import { applyTxn } from "../../../../test/support/apply-txn.ts";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { Prng } from "../../../../test/support/prng.ts";
import { utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { SortOrder, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { Store } from "../mvcc/store.ts";
import { estimateResponse, mayHaveLongResponse } from "./response-estimate.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";

type Ops = NonNullable<Parameters<typeof TxnRequest.encode>[0]["success"]>;

const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });
const txnOf = (success: Ops): TxnRequest => TxnRequest.decode(TxnRequest.encode({ success }));
const keyOf = (i: number): Uint8Array => utf8(`k${100 + i}`);
const ALL = { key: utf8("\0"), rangeEnd: utf8("\0") };

/** Returns the estimate and the actual size of the transaction's response. */
function compare(ops: Ops, bytesMax = Number.POSITIVE_INFINITY): { estimate: number; actual: number; steps: number } {
  const store = new Store({ backend: new MemoryBackend(), leases: new MapLeases(), crc32c });
  store.beginWrite();
  for (let i = 0; i < 100; i++) store.put(`k${100 + i}`, keyOf(i), new Uint8Array(2000 - 15 * i), 0n);
  store.endWrite();
  const txn = txnOf(ops);
  const estimation = estimateResponse(store.index, txn.success, { bytesMax, entriesPerStep: 10 });
  for (let steps = 1; ; steps++) {
    const step = estimation.next();
    if (step.done === true)
      return { estimate: step.value, actual: applyTxn(store, txn, header).response!.length, steps };
  }
}

test("the estimate is close for previous values and ranges, and counts a key that is deleted twice only once", () => {
  const deletion = { requestDeleteRange: { ...ALL, prevKv: true } };
  for (const ops of [
    [deletion],
    [{ requestDeleteRange: { key: keyOf(0), rangeEnd: keyOf(50), prevKv: true } }, deletion, deletion],
    [{ requestPut: { key: keyOf(1), prevKv: true } }, { requestRange: ALL }, { requestRange: { key: keyOf(2) } }],
    [{ requestRange: { ...ALL, limit: 30 } }],
  ]) {
    const { estimate, actual } = compare(ops);
    assert.ok(estimate <= actual && estimate > 0.98 * actual, `${estimate} for ${actual}`);
  }
});

test("the estimate runs in steps, and stops when the limit is exceeded", () => {
  const ops = [{ requestDeleteRange: { ...ALL, prevKv: true } }];
  assert.ok(compare(ops).steps >= 10);
  const { estimate, steps } = compare(ops, 30_000);
  assert.ok(estimate > 30_000 && steps === 2, `${estimate} after ${steps} steps`);
});

test("the estimate never exceeds the response's size", () => {
  for (let seed = 1; seed <= 300; seed++) {
    const prng = new Prng(seed);
    const ops = Array.from({ length: 1 + prng.integer(4) }, (): Ops[number] => {
      const range = { key: keyOf(prng.integer(100)), rangeEnd: prng.chance(0.8) ? keyOf(prng.integer(130)) : utf8("") };
      if (prng.chance(0.25)) return { requestPut: { key: range.key, prevKv: prng.chance(0.5) } };
      if (prng.chance(0.4)) return { requestDeleteRange: { ...range, prevKv: prng.chance(0.7) } };
      const sortOrder = prng.chance(0.3) ? SortOrder.DESCEND : SortOrder.NONE;
      const [keysOnly, countOnly] = [prng.chance(0.2), prng.chance(0.1)];
      const [limit, minModRevision] = [prng.integer(2) * prng.integer(20), prng.chance(0.1) ? 3 : 0];
      return { requestRange: { ...range, sortOrder, keysOnly, countOnly, limit, minModRevision } };
    });
    const { estimate, actual } = compare(ops);
    assert.ok(estimate <= actual, `seed ${seed}: ${estimate} for ${actual}`);
  }
});

test("only transactions that ask for a range or for more than four values are estimated", () => {
  const get = { requestRange: { key: keyOf(0) } };
  const cases: Ops[] = [
    [{ requestPut: { key: keyOf(0) } }, get, get, get, get],
    [{ requestDeleteRange: ALL }, { requestRange: { ...ALL, countOnly: true } }],
    [get, get, get, get, get],
    [{ requestDeleteRange: { ...ALL, prevKv: true } }],
    [{ requestTxn: { success: [{ requestRange: ALL }] } }],
  ];
  assert.deepEqual(cases.map(txnOf).map(mayHaveLongResponse), [false, false, true, true, true]);
});
