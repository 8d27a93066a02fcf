/** Which operations of a transaction write. */
import type { RequestOp } from "../../proto/generated/rpc.ts";

/** The puts and deletions among operations, at every depth. They are appended to `writes`. */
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
