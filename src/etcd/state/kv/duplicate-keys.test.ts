import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { latin1, utf8 } from "../../../base/bytes.ts";
import { DeleteRangeRequest, PutRequest, RequestOp, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { CoveredKeys, hasDuplicateKey } from "./duplicate-keys.ts";

const put = (key: string): RequestOp => RequestOp.create({ requestPut: PutRequest.create({ key: utf8(key) }) });
const deletion = (key: string, end = ""): RequestOp =>
  RequestOp.create({ requestDeleteRange: DeleteRangeRequest.create({ key: utf8(key), rangeEnd: utf8(end) }) });
const txn = (success: RequestOp[], failure: RequestOp[]): RequestOp =>
  RequestOp.create({ requestTxn: TxnRequest.create({ success, failure }) });

const branchesOf = ({ requestTxn }: RequestOp): RequestOp[][] =>
  requestTxn ? [requestTxn.success, requestTxn.failure] : [];
const leavesOf = (op: RequestOp): RequestOp[] => (op.requestTxn ? branchesOf(op).flat().flatMap(leavesOf) : [op]);

function writes({ requestPut, requestDeleteRange }: RequestOp, key: string): boolean {
  const first = latin1((requestPut ?? requestDeleteRange)!.key);
  return requestDeleteRange?.rangeEnd.length
    ? first <= key && key < latin1(requestDeleteRange.rangeEnd)
    : key === first;
}

/** Reference implementation: compares all pairs of operations. */
function naive(ops: readonly RequestOp[]): boolean {
  return ops.some((op, i) => {
    const isExempt = (other: RequestOp, j: number) => j === i || (j > i && op.requestTxn && other.requestTxn);
    const others = ops.filter((other, j) => !isExempt(other, j)).flatMap(leavesOf);
    const meets = ({ requestPut }: RequestOp) =>
      requestPut && others.some((other) => writes(other, latin1(requestPut.key)));
    return leavesOf(op).some(meets) || branchesOf(op).some(naive);
  });
}

function anyOps(depth: number): fc.Arbitrary<RequestOp[]> {
  const key = fc.constantFrom(..."abcdefghij\0".split(""), "a\0", "aa");
  const kinds = [key.map(put), fc.tuple(key, fc.oneof(fc.constant(""), key)).map((range) => deletion(...range))];
  if (depth > 0) kinds.push(fc.tuple(anyOps(depth - 1), anyOps(depth - 1)).map((both) => txn(...both)));
  return fc.array(fc.oneof(...kinds), { maxLength: 3 });
}

test("hasDuplicateKey() agrees with a comparison of all pairs", async () => {
  let duplicates = 0;
  await fc.assert(
    fc.property(anyOps(3), (ops) => {
      const expected = naive(ops);
      assert.equal(hasDuplicateKey(ops), expected);
      if (expected) duplicates++;
    }),
    { numRuns: 20_000 },
  );
  assert.ok(duplicates > 1000, `${duplicates}`);
});

test("hasDuplicateKey() does not revisit a nested transaction's writes at each level above it", (t) => {
  const { mock } = t.mock.method(CoveredKeys.prototype, "count");
  let ops = Array.from({ length: 200 }, (_, i) => deletion(`d${i}`));
  for (let level = 0; level < 50; level++) ops = [level % 2 === 0 ? txn(ops, [put("p")]) : txn([put("p")], ops)];
  assert.equal(hasDuplicateKey(ops), false);
  assert.equal(mock.callCount(), 200);
});
