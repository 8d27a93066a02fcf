/**
 * The consistent index: the index and term of the last applied entry, and the Raft configuration at that entry. They
 * are stored in bucket `meta`, in the same transaction as the entries' effects (etcd server/etcdserver/cindex,
 * storage/schema).
 */
import { utf8 } from "../../../base/bytes.ts";
import { uint64At, uint64Bytes } from "../../../base/uint64.ts";
import type { ConfState } from "../../raft/types.ts";
import { encodeConfStateJson } from "../membership/conf-state-json.ts";
import { type Backend, type BackendReader, Bucket } from "../mvcc/backend.ts";

const CONSISTENT_INDEX = utf8("consistent_index");
const TERM = utf8("term");
const CONF_STATE = utf8("confState");

export interface ConsistentIndex {
  readonly index: number;
  readonly term: number;
}

export function loadConsistentIndex(reader: BackendReader): ConsistentIndex {
  return { index: numberOf(reader.get(Bucket.Meta, CONSISTENT_INDEX)), term: numberOf(reader.get(Bucket.Meta, TERM)) };
}

/** Writes into the caller's open batch. A term of 0 is not written, as in etcd. */
export function saveConsistentIndex(backend: Backend, index: number, term: number): void {
  if (index === 0) return;
  backend.put(Bucket.Meta, CONSISTENT_INDEX, uint64Bytes(index));
  if (term > 0) backend.put(Bucket.Meta, TERM, uint64Bytes(term));
}

/** Only etcd's tools read this value. A member derives its Raft configuration from the member list in the database. */
export function saveConfState(backend: Backend, state: ConfState): void {
  backend.put(Bucket.Meta, CONF_STATE, encodeConfStateJson(state));
}

function numberOf(bytes: Uint8Array | undefined): number {
  return bytes === undefined || bytes.length !== 8 ? 0 : uint64At(bytes, 0);
}
