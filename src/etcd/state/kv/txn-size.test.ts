import assert from "node:assert/strict";
import test from "node:test";
import { concatBytes, utf8 } from "../../../base/bytes.ts";
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { Compare, RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { checkTxnRequest } from "./request-validation.ts";
import { decodedTxnBytes, hasTooManyOps } from "./txn-size.ts";

const key = utf8("k");

function isRefused(txn: TxnRequest, opsMax: number): boolean {
  try {
    checkTxnRequest(txn, opsMax);
  } catch (error) {
    if (error instanceof EtcdError && error.kind === "TooManyOps") return true;
    throw error;
  }
  return false;
}

test("hasTooManyOps() counts the operations of an encoded transaction, including nested ones", () => {
  const compares = (n: number): Compare[] => Array.from({ length: n }, () => Compare.create({ key }));
  const nest = (txn: TxnRequest): RequestOp => RequestOp.create({ requestTxn: txn });
  const get = RequestOp.create({ requestRange: { key } as never });
  for (let outer = 0; outer < 5; outer++) {
    for (let inner = 0; inner < 5; inner++) {
      const innermost = TxnRequest.create({ compare: compares(inner), success: [get] });
      const txn = TxnRequest.create({ compare: compares(outer), failure: [get, nest(innermost), get] });
      for (const opsMax of [2, 3, 4, 5, 6, 7, 128]) {
        assert.equal(
          hasTooManyOps(TxnRequest.encode(txn), opsMax),
          isRefused(txn, opsMax),
          `${outer} ${inner} ${opsMax}`,
        );
      }
    }
  }
  assert.equal(hasTooManyOps(new Uint8Array([0x0a, 0x05]), 1), false);
});

test("unknown fields do not count as operations", () => {
  const compare = TxnRequest.encode(TxnRequest.create({ compare: [Compare.create({ key })] }));
  // An unknown field 9 of type bytes, and the compare field's number with the wrong wire type (varint).
  for (const unknown of [Uint8Array.of(0x4a, 0), Uint8Array.of(0x08, 0)]) {
    assert.equal(hasTooManyOps(concatBytes([unknown, compare, unknown]), 1), false);
    assert.equal(hasTooManyOps(concatBytes([compare, unknown, compare]), 1), true);
  }
});

test("the memory of a transaction includes the operations of nested ones", () => {
  const flat = TxnRequest.create({ compare: [Compare.create({ key })], failure: [RequestOp.create()] });
  const nesting = RequestOp.create({ requestTxn: flat });
  const nested = TxnRequest.create({ success: [nesting], failure: [nesting] });
  assert.ok(decodedTxnBytes(flat) > 0);
  assert.equal(decodedTxnBytes(nested), 3 * decodedTxnBytes(flat));
});
