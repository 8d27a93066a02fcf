/** Executes a transaction with writes in one synchronous call. */

import type { TxnRequest } from "../../src/base/proto/generated/rpc.ts";
import type { Applied } from "../../src/etcd/state/kv/applied.ts";
import type { ResponseHeaderEncoder } from "../../src/etcd/state/kv/response-header.ts";
import { TxnInSteps } from "../../src/etcd/state/kv/txn.ts";
import type { Store } from "../../src/etcd/state/mvcc/store.ts";

/** If `header` is undefined, no response is built. */
export function applyTxn(store: Store, request: TxnRequest, header: ResponseHeaderEncoder | undefined): Applied {
  const writing = new TxnInSteps(store, request, header !== undefined, Number.POSITIVE_INFINITY);
  while (!writing.step());
  return writing.finish(header);
}
