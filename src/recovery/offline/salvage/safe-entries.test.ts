import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../base/bytes.ts";
import { Entry } from "../../../base/proto/generated/raft.ts";
import { Compare, PutRequest, RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { encodeRaftRequest, RequestField } from "../../../etcd/state/apply/raft-request.ts";
import { safeEntries } from "./safe-entries.ts";

function putIf(compared: string | undefined, key: string): Entry {
  const txn = TxnRequest.create({
    compare: compared === undefined ? [] : [Compare.create({ key: utf8(compared) })],
    success: [RequestOp.create({ requestPut: PutRequest.create({ key: utf8(key) }) })],
  });
  return Entry.create({ data: encodeRaftRequest(RequestField.Txn, TxnRequest.encode(txn), 1n) });
}

test("a transaction is replayed onto incomplete data only if the keys that it compares are current", () => {
  const all = [putIf("a", "x"), putIf("stale", "b"), putIf("b", "y"), putIf(undefined, "z")];
  const { entries, skippedKeys } = safeEntries(all, new Set(["a", "b"]));
  assert.deepEqual(
    entries.map(({ data }) => data.length > 0),
    [true, false, false, true],
  );
  assert.deepEqual(skippedKeys, ["b", "y"]);
});
