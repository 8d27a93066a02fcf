import assert from "node:assert/strict";
import { test } from "node:test";
import { delimited, nestedTxn } from "../../../../test/support/nested-messages.ts";
import { concatBytes, latin1Bytes } from "../../../base/bytes.ts";
import { AuthUserGetRequest, PutRequest, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { encodeRaftRequest, RequestField } from "../../state/apply/raft-request.ts";
import { raftRequestSummary, requestSummary } from "./request-summary.ts";

test("a summary uses protobuf's text format, with unprintable bytes in octal and values replaced by their size", () => {
  const put = PutRequest.create({ key: latin1Bytes('a b"c\\d\0\n\x7f\xff~'), value: new Uint8Array(3), lease: 7n });
  assert.equal(requestSummary(PutRequest, put), String.raw`key:"a b\"c\\d\000\012\177\377~" value_size:3 lease:7 `);
});

test("a summary is truncated after 64 KiB, and the rest of the request is not read", () => {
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

test("only the first fields and the header of an entry with very many fields are decoded", () => {
  const summaryOf = (field: RequestField, request: Uint8Array): string =>
    raftRequestSummary(encodeRaftRequest(field, request, 7n, { username: "u", revision: 2 }));
  const many = (field: Uint8Array, count: number): Uint8Array => Buffer.alloc(count * field.length, field);
  const malformed = Uint8Array.of(0xff);
  const header = 'header:<ID:7 username:"u" auth_revision:2 > ';

  const keys = many(delimited(1, latin1Bytes("k")), 100_000);
  assert.equal(summaryOf(RequestField.Put, concatBytes([keys, malformed])), `${header}put:<key:"k" > ...`);

  const empty = nestedTxn(1, new Uint8Array(0));
  const cut = summaryOf(RequestField.Txn, nestedTxn(2, concatBytes([many(empty, 100_000), malformed])));
  assert.ok(cut.startsWith(`${header}txn:<success:<request_txn:<`));
  assert.ok(cut === summaryOf(RequestField.Txn, nestedTxn(2, many(empty, 5000))));

  const value = PutRequest.encode({ key: latin1Bytes("k"), value: new Uint8Array(1e6), lease: 5n });
  assert.equal(summaryOf(RequestField.Put, value), `${header}put:<key:"k" value_size:1000000 lease:5 > `);
});
