import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../base/bytes.ts";
import { TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { txnCostBytes } from "./quota-cost.ts";

test("a transaction costs the keys and values of its more expensive branch, plus 256 bytes per put", () => {
  const put = { requestPut: { key: utf8("key"), value: utf8("value") } };
  const txn = TxnRequest.decode(TxnRequest.encode({ success: [put], failure: [put, put] }));
  assert.equal(txnCostBytes(txn), 2 * (256 + 3 + 5));
});
