/**
 * The log messages and fields of the corruption checks, which are the same as etcd's (server/etcdserver/corrupt.go).
 */
import { idHex } from "../../../base/bytes.ts";
import type { LogFields } from "../../../base/io/logger.ts";
import type { InitialVerdict } from "../../state/corruption/initial-check.ts";
import type { PeerHash } from "../../state/corruption/peer-hash.ts";
import type { LeaderHashes, PeriodicFinding } from "../../state/corruption/periodic-check.ts";
import type { KeyValueHash } from "../../state/mvcc/hash.ts";

export interface QueriedPeer extends PeerHash {
  readonly endpoints: readonly string[];
  readonly error: string | undefined;
}

/** Returns the warning for one peer's result in the initial corruption check, or undefined if there is none. */
export function initialCheckWarning(verdict: InitialVerdict): string | undefined {
  switch (verdict) {
    case "different hash":
      return "found different hash values from remote peer";
    case "different compact revision":
      return "found different compact revision values from remote peer";
    case "peer is slow":
      return "cannot fetch hash from slow remote peer";
    case "local member is behind":
      return "cannot fetch hash from remote peer; local member is behind";
    case "cluster ID mismatch":
      return "cluster ID mismatch";
    case "same hash":
    case "ambiguous hash":
    case "no answer":
      return undefined;
  }
}

export function initialFields(localId: string, local: KeyValueHash, peer: QueriedPeer): LogFields {
  const { response: answer } = peer;
  return {
    "local-member-id": localId,
    "local-member-revision": local.revision,
    "local-member-compact-revision": local.compactRevision,
    "local-member-hash": local.hash,
    "remote-peer-id": idHex(peer.memberId),
    "remote-peer-endpoints": peer.endpoints,
    ...(answer.kind === "hash"
      ? {
          "remote-peer-revision": answer.storeRevision,
          "remote-peer-compact-revision": answer.hash.compactRevision,
          "remote-peer-hash": answer.hash.hash,
        }
      : { error: peer.error }),
  };
}

/** Returns the log message and fields for a finding of the periodic check. */
export function findingLogEntry(finding: PeriodicFinding, leader: LeaderHashes): [string, LogFields] {
  const { first, second } = leader;
  const peerId = idHex(finding.memberId);
  switch (finding.kind) {
    case "own hash changed":
      return [
        "found hash mismatch",
        {
          "revision-1": first.revision,
          "compact-revision-1": first.compactRevision,
          "hash-1": first.hash,
          "revision-2": second.revision,
          "compact-revision-2": second.compactRevision,
          "hash-2": second.hash,
        },
      ];
    case "revision ahead":
      return [
        "revision from follower must be less than or equal to leader's",
        {
          "leader-revision": leader.storeRevision,
          "follower-revision": finding.revision,
          "follower-peer-id": peerId,
        },
      ];
    case "compact revision ahead":
      return [
        "compact revision from follower must be less than or equal to leader's",
        {
          "leader-compact-revision": second.compactRevision,
          "follower-compact-revision": finding.compactRevision,
          "follower-peer-id": peerId,
        },
      ];
    case "different hash":
      return [
        "same compact revision then hashes must match",
        {
          "leader-compact-revision": second.compactRevision,
          "leader-hash": first.hash,
          "follower-compact-revision": finding.hash.compactRevision,
          "follower-hash": finding.hash.hash,
          "follower-peer-id": peerId,
        },
      ];
  }
}
