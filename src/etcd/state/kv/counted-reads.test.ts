import assert from "node:assert/strict";
import { test } from "node:test";
import { applyTxn } from "../../../../test/support/apply-txn.ts";
import { MapLeases } from "../../../../test/support/map-leases.ts";
import { MemoryBackend } from "../../../../test/support/memory-backend.ts";
import { utf8 } from "../../../base/bytes.ts";
import { crc32c } from "../../../base/crc32c.ts";
import {
  CompareResult,
  CompareTarget,
  DeleteRangeRequest,
  PutRequest,
  TxnRequest,
} from "../../../base/proto/generated/rpc.ts";
import type { Init } from "../../../base/proto/message-codec.ts";
import { Store } from "../mvcc/store.ts";
import { applyDeleteRange } from "./delete-range.ts";
import { applyPut } from "./put.ts";
import { ResponseHeaderEncoder } from "./response-header.ts";
import { isTxnReadonly, planReadonlyTxn } from "./txn.ts";

const key = utf8("k");
const header = new ResponseHeaderEncoder({ clusterId: 1n, memberId: 2n });
const compare = { key, target: CompareTarget.VERSION, result: CompareResult.GREATER, version: -1 };
const put = { requestPut: { key, value: key } };
const range = { requestRange: { key } };

test("metrics count compares and previous values as ranges, and several reads as a transaction, as in etcd", () => {
  const store = new Store({ backend: new MemoryBackend(), leases: new MapLeases(), crc32c });
  const txn = (init: Init<TxnRequest>) => (): unknown => {
    const request = TxnRequest.decode(TxnRequest.encode(init));
    return isTxnReadonly(request) ? planReadonlyTxn(store, request, header) : applyTxn(store, request, header);
  };
  // What etcd 3.7.1 adds to etcd_mvcc_range_total and etcd_mvcc_txn_total.
  const cases: [ranges: number, txns: number, request: () => unknown][] = [
    [0, 0, () => applyPut(store, PutRequest.create({ key, value: key }), header)],
    [1, 1, () => applyPut(store, PutRequest.create({ key, ignoreValue: true, prevKv: true }), header)],
    [1, 0, txn({ compare: [compare], success: [put] })],
    [2, 1, txn({ compare: [compare, compare], success: [put] })],
    [3, 2, txn({ compare: [compare, compare], success: [put, range] })],
    [2, 1, txn({ success: [{ requestPut: { key, ignoreValue: true } }] })],
    [1, 0, txn({ success: [range] })],
    [2, 1, txn({ compare: [compare], success: [range] })],
    [2, 1, txn({ success: [range, range] })],
    [1, 1, () => applyDeleteRange(store, DeleteRangeRequest.create({ key, prevKv: true }), header)],
  ];
  for (const [at, [ranges, txns, request]] of cases.entries()) {
    const { counts } = store;
    const before = [counts.ranges, counts.txns];
    request();
    assert.deepEqual([counts.ranges - before[0]!, counts.txns - before[1]!], [ranges, txns], `case ${at}`);
  }
});
