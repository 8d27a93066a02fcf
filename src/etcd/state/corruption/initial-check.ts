/**
 * The corruption check of a restarted member before it serves clients: compares its KV hash with its peers' (etcd
 * corrupt.go, InitialCheck).
 *
 * Hashes are comparable only at the same revision and the same compact revision. A peer that cannot supply such a hash
 * does not prevent the start.
 */
import type { KeyValueHash } from "../mvcc/hash.ts";
import type { PeerHash } from "./peer-hash.ts";

export type InitialVerdict =
  | "same hash"
  | "different hash"
  | "different compact revision"
  | "ambiguous hash"
  | "peer is slow"
  | "local member is behind"
  | "cluster ID mismatch"
  | "no answer";

/** Compares the local hash with one peer's response. */
export function judgeInitialHash(local: KeyValueHash, peer: PeerHash): InitialVerdict {
  const { response } = peer;
  switch (response.kind) {
    case "hash":
      if (response.hash.hash === local.hash) return "same hash";
      if (response.hash.compactRevision !== local.compactRevision) return "different compact revision";
      return local.isAmbiguous === true ? "ambiguous hash" : "different hash";
    case "future revision":
      return "peer is slow";
    case "compacted":
      return "local member is behind";
    case "cluster ID mismatch":
    case "no answer":
      return response.kind;
  }
}
