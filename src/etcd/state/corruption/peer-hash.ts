/**
 * A peer's response to a request for the hash of its key space at a revision (etcd server/etcdserver/corrupt.go,
 * peerHashKVResp).
 */
import type { KeyValueHash } from "../mvcc/hash.ts";

export interface PeerHash {
  readonly memberId: bigint;
  readonly response: PeerHashResponse;
}

export type PeerHashResponse =
  /** `storeRevision` is the peer's current revision when it responded. */
  | { readonly kind: "hash"; readonly hash: KeyValueHash; readonly storeRevision: number }
  /** The peer has not reached the requested revision yet. */
  | { readonly kind: "future revision" }
  /** The peer has already compacted the requested revision. */
  | { readonly kind: "compacted" }
  | { readonly kind: "cluster ID mismatch" }
  | { readonly kind: "no answer" };
