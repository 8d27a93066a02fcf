/** Tests how a read-only transaction is planned. `kv-model.test.ts` checks the responses of transactions. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { NoLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import { RangeRequest, RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { Store } from "../mvcc/store.ts";
import type { RangeSlice } from "./range.ts";
import { SMALL } from "./range-plan.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";
import { isTxnSerializable, planReadonlyTxn, type ReadonlyTxnPlan } from "./txn.ts";

const range = (more: Partial<RangeRequest> = {}): RequestOp =>
  RequestOp.create({ requestRange: RangeRequest.create({ key: utf8("k"), rangeEnd: utf8("l"), ...more }) });

/** Plans a transaction on a store of 300 keys with 100-byte values. */
function plan(success: RequestOp[], slice: Partial<RangeSlice> = {}): ReadonlyTxnPlan {
  const store = new Store({ backend: new MemoryBackend(), leases: new NoLeases(), crc32c });
  store.beginWrite();
  for (let i = 0; i < 300; i++) store.put(`k${i}`, utf8(`k${i}`), new Uint8Array(100), 0n);
  store.endWrite();
  const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });
  return planReadonlyTxn(store, TxnRequest.create({ success }), header, { ...SMALL, ...slice });
}

test("one linearizable range, in either branch, makes the whole transaction linearizable", () => {
  const local = range({ serializable: true });
  assert.ok(isTxnSerializable(TxnRequest.create({ success: [local], failure: [local] })));
  assert.ok(!isTxnSerializable(TxnRequest.create({ success: [local, range()], failure: [local] })));
  assert.ok(!isTxnSerializable(TxnRequest.create({ success: [local], failure: [local, range()] })));
});

test("the ranges of a small transaction share one slice's key and byte limits, and an empty range counts as one key", () => {
  for (const slice of [{ keys: 500 }, { bytes: 50_000 }]) {
    assert.equal(plan([range()], slice).large, undefined);
    assert.notEqual(plan([range(), range()], slice).large, undefined);
  }
  const empty = range({ key: utf8("kz") });
  assert.notEqual(plan([empty, empty, empty], { keys: 2 }).large, undefined);
});

test("a range with a limit is large if too many keys follow the limit to count them in one step", () => {
  assert.notEqual(plan([range({ limit: 1 })], { entries: 5 }).large, undefined);
});

test("a revision below -1 counts as compacted in a transaction, as in etcd", () => {
  assert.equal(plan([range({ revision: -1 })]).large, undefined);
  assert.throws(() => plan([range({ revision: -2 })]), { kind: "Compacted" });
});
