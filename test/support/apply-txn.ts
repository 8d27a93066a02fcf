/** Executes a transaction with writes in one synchronous call. */
import type { Applied } from "../../src/core/kv/applied.ts";
import type { ResponseHeaderEncoder } from "../../src/core/kv/response-header.ts";
import { TxnInSteps } from "../../src/core/kv/txn.ts";
import type { Store } from "../../src/core/mvcc/store.ts";
import type { TxnRequest } from "../../src/proto/generated/rpc.ts";

/** If `header` is undefined, no response is built. */
export function applyTxn(store: Store, request: TxnRequest, header: ResponseHeaderEncoder | undefined): Applied {
  const writing = new TxnInSteps(store, request, header !== undefined, Number.POSITIVE_INFINITY);
  while (!writing.step());
  return writing.finish(header);
}
