/** Which operations of a transaction write. */
import type { RequestOp } from "../../proto/generated/rpc.ts";

/** The puts and deletions among operations, at every depth. */
export function writesOf(operations: readonly RequestOp[]): RequestOp[] {
  return operations.flatMap((operation) => {
    const { requestPut, requestDeleteRange, requestTxn } = operation;
    if (requestTxn !== undefined) return writesOf([...requestTxn.success, ...requestTxn.failure]);
    return requestPut !== undefined || requestDeleteRange !== undefined ? [operation] : [];
  });
}
