import assert from "node:assert/strict";
import { test } from "node:test";
import { cpuMs } from "../../../../test/support/cpu-time.ts";
import { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { writesOf } from "./txn-writes.ts";

test("writes are found in order, without being copied at each nesting level", () => {
  const put = RequestOp.create({ requestPut: PutRequest.create() });
  const deletion = RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create() });
  const innermost = TxnRequest.create({ success: Array(100_000).fill(put), failure: [RequestOp.create(), deletion] });
  let operation = RequestOp.create({ requestTxn: innermost });
  for (let level = 0; level < 498; level++)
    operation = RequestOp.create({ requestTxn: TxnRequest.create({ failure: [operation] }) });
  const begunMs = cpuMs();
  const writes = writesOf([operation, put]);
  // Copying the writes at each nesting level would take ten seconds.
  assert.ok(cpuMs() - begunMs < 1000);
  assert.equal(writes.length, 100_002);
  assert.deepEqual(writes.slice(-3), [put, deletion, put]);
});
