import assert from "node:assert/strict";
import { test } from "node:test";
import { latin1Bytes } from "../../base/bytes.ts";
import { AuthUserGetRequest, PutRequest, TxnRequest } from "../../proto/generated/rpc.ts";
import { requestSummary } from "./request-summary.ts";

test("a request is shown as protobuf's text form has it: bytes that are not printable in octal, values by their size", () => {
  const put = PutRequest.create({ key: latin1Bytes('a b"c\\d\0\n\x7f\xff~'), value: new Uint8Array(3), lease: 7n });
  assert.equal(requestSummary(PutRequest, put), String.raw`key:"a b\"c\\d\000\012\177\377~" value_size:3 lease:7 `);
});

test("a summary is cut off after 64 KiB, and the rest of the request is not looked at", () => {
  const op = { requestPut: { key: new Uint8Array(100) } };
  const txn = TxnRequest.decode(TxnRequest.encode({ success: Array(1000).fill(op) }));
  Object.defineProperty(txn.success[500], "requestPut", { get: assert.fail });
  for (const summary of [
    requestSummary(TxnRequest, txn),
    requestSummary(PutRequest, PutRequest.create({ key: new Uint8Array(1e6) })),
    requestSummary(AuthUserGetRequest, { name: "n".repeat(1e6) }),
  ])
    assert.ok(summary.slice(65_536) === "...", `${summary.length} characters`);
});
