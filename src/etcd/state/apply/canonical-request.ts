/**
 * Re-encodes requests canonically, so that a Raft log entry means the same to every release that reads it. etcd
 * re-encodes each request before proposing it, and its apply code relies on that. In 3.5 and 3.6, an explicitly empty
 * `range_end` means "all following keys", a repeated oneof member replaces the first instead of merging with it, and a
 * wrong wire type causes a panic.
 */
import { canonicalizer } from "../../../base/proto/canonical.ts";
import { DeleteRangeRequest, PutRequest, TxnRequest } from "../../../base/proto/generated/rpc.ts";
import { RequestField } from "./raft-request.ts";

const canonicalPut = canonicalizer(PutRequest);
const canonicalDeleteRange = canonicalizer(DeleteRangeRequest);
const canonicalTxn = canonicalizer(TxnRequest);

/** The bytes to propose for a well-formed request: `request` itself if it is canonical. */
export function canonicalRequest(field: RequestField, request: Uint8Array): Uint8Array {
  if (field === RequestField.Put) return canonicalPut(request);
  if (field === RequestField.Txn) return canonicalTxn(request);
  if (field === RequestField.DeleteRange) return canonicalDeleteRange(request);
  // All other requests are encoded by this member, so they are already canonical.
  return request;
}
