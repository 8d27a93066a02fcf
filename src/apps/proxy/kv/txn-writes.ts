/** Finds the write operations of a transaction. */
import type { RequestOp } from "../../../base/proto/generated/rpc.ts";

/** Appends the puts and deletes among `operations` to `writes`, including those in nested transactions. */
export function writesOf(operations: readonly RequestOp[], writes: RequestOp[] = []): RequestOp[] {
  for (const operation of operations) {
    const { requestPut, requestDeleteRange, requestTxn } = operation;
    if (requestTxn !== undefined) {
      writesOf(requestTxn.success, writes);
      writesOf(requestTxn.failure, writes);
    } else if (requestPut !== undefined || requestDeleteRange !== undefined) writes.push(operation);
  }
  return writes;
}
