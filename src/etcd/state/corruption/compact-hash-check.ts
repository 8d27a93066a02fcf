/**
 * Compares the members' compaction hashes (etcd corrupt.go, CompactHashCheck). All members compact at the same
 * revisions and hash the compacted range, so hashes with the same compact revision must be equal. The majority's hash
 * is taken as correct. Without a majority, the alarm is raised for member ID 0, which stands for the whole cluster.
 */
import { quorumOf } from "../membership/reconfig-check.ts";
import type { KeyValueHash } from "../mvcc/hash.ts";
import type { PeerHash } from "./peer-hash.ts";

/** The member ID used in an alarm when it is unknown which members are corrupt. */
export const WHOLE_CLUSTER = 0n;

export interface SkippedPeer {
  readonly memberId: bigint;
  readonly reason: string;
}

export interface DissentingHash {
  readonly hash: number;
  readonly memberIds: readonly bigint[];
}

export type CompactHashVerdict =
  /** Every member has this hash, so older hashes need no comparison. */
  | { readonly kind: "consistent"; readonly checkedCount: number }
  /** No hash differs, but some members could not be compared. The caller should try the next older hash. */
  | { readonly kind: "incomplete"; readonly checkedCount: number }
  | {
      readonly kind: "mismatch";
      readonly hasQuorum: boolean;
      /** The hashes that differ from the majority's, or all hashes if there is no majority. */
      readonly dissenting: readonly DissentingHash[];
      /** The members for which to raise the CORRUPT alarm. */
      readonly corrupt: readonly bigint[];
    };

export interface CompactHashJudgement {
  readonly skipped: readonly SkippedPeer[];
  readonly verdict: CompactHashVerdict;
}

/**
 * Compares the leader's compaction hash with those of its peers. `peers` must list all other members, including those
 * that did not respond.
 */
export function judgeCompactHash(
  leaderId: bigint,
  own: KeyValueHash,
  peers: readonly PeerHash[],
): CompactHashJudgement {
  const membersByHash = new Map<number, bigint[]>([[own.hash, [leaderId]]]);
  const skipped: SkippedPeer[] = [];
  for (const { memberId, response } of peers) {
    if (response.kind !== "hash") {
      skipped.push({ memberId, reason: "no response" });
      continue;
    }
    const { hash, compactRevision } = response.hash;
    if (compactRevision !== own.compactRevision) {
      const reason = `the peer's CompactRevision ${compactRevision} doesn't match leader's CompactRevision ${own.compactRevision}`;
      skipped.push({ memberId, reason });
      continue;
    }
    if (own.isAmbiguous === true && hash !== own.hash) {
      skipped.push({ memberId, reason: "a revision without keys has more than one hash" });
      continue;
    }
    const members = membersByHash.get(hash);
    if (members === undefined) membersByHash.set(hash, [memberId]);
    else members.push(memberId);
  }
  const checkedCount = peers.length - skipped.length;
  if (membersByHash.size === 1)
    return { skipped, verdict: { kind: skipped.length === 0 ? "consistent" : "incomplete", checkedCount } };
  const quorum = quorumOf(peers.length + 1);
  const groups = [...membersByHash].map(([hash, memberIds]): DissentingHash => ({ hash, memberIds }));
  const hasQuorum = groups.some((group) => group.memberIds.length >= quorum);
  const dissenting = groups.filter((group) => group.memberIds.length < quorum);
  const corrupt = hasQuorum ? dissenting.flatMap((group) => group.memberIds) : [WHOLE_CLUSTER];
  return { skipped, verdict: { kind: "mismatch", hasQuorum, dissenting, corrupt } };
}

/**
 * Returns the hashes that still need comparing, newest first: those after `checkedRevision`, the last revision at which
 * all members agreed.
 */
export function uncheckedHashes(hashes: readonly KeyValueHash[], checkedRevision: number): KeyValueHash[] {
  return hashes.filter((hash) => hash.revision > checkedRevision).sort((a, b) => b.revision - a.revision);
}
