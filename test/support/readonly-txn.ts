/** Executes a read-only transaction as a member does, but in one synchronous call. */

import type { TxnRequest } from "../../src/base/proto/generated/rpc.ts";
import type { ResponseHeaderEncoder } from "../../src/etcd/state/kv/response-header.ts";
import { planReadonlyTxn } from "../../src/etcd/state/kv/txn.ts";
import type { Store } from "../../src/etcd/state/mvcc/store.ts";

/** The encoded response. */
export function answerReadonlyTxn(store: Store, request: TxnRequest, header: ResponseHeaderEncoder): Uint8Array {
  const { response, large } = planReadonlyTxn(store, request, header);
  if (large === undefined) return response!;
  try {
    while (!large.prepare(store.backend));
    const bytes = large.messageBytes(header);
    const chunks: Uint8Array[] = [];
    while (!large.isWritten) chunks.push(large.nextChunk(store.backend, header)!);
    return Buffer.concat(chunks, bytes);
  } finally {
    large.close();
  }
}
