/**
 * The leader's periodic corruption check (etcd corrupt.go, PeriodicCheck). It compares the leader's hashes from before
 * and after a linearizable read, and the peers' hashes at the revision of the first one. A check reports at most one
 * member as corrupt.
 *
 * DIVERGES (ADR 0030): if a majority of the members has one hash and the leader another, the leader is reported. If
 * hashes differ, there is no majority, and some members could not be compared, member ID 0 (unknown) is reported. etcd
 * always trusts its leader.
 */
import { quorumOf } from "../membership/reconfig-check.ts";
import type { KeyValueHash } from "../mvcc/hash.ts";
import { WHOLE_CLUSTER } from "./compact-hash-check.ts";
import type { PeerHash } from "./peer-hash.ts";

export interface LeaderHashes {
  readonly memberId: bigint;
  readonly first: KeyValueHash;
  /** The leader's hash computed after the linearizable read. `first` was computed before it. */
  readonly second: KeyValueHash;
  /** The store's current revision when the second hash was computed. */
  readonly storeRevision: number;
}

export type PeriodicFinding =
  /** The leader hashed the same state twice and got two results. */
  | { readonly kind: "own hash changed"; readonly memberId: bigint }
  | { readonly kind: "revision ahead"; readonly memberId: bigint; readonly revision: number }
  | { readonly kind: "compact revision ahead"; readonly memberId: bigint; readonly compactRevision: number }
  | { readonly kind: "different hash"; readonly memberId: bigint; readonly hash: KeyValueHash };

export interface PeriodicVerdict {
  readonly findings: readonly PeriodicFinding[];
  /** The number of peers that responded with a hash. */
  readonly checkedCount: number;
  /**
   * The member for which to raise the CORRUPT alarm, or 0 if it is unknown which one. Undefined if no corruption was
   * found.
   */
  readonly corrupt: bigint | undefined;
}

export function judgePeriodicHashes(leader: LeaderHashes, peers: readonly PeerHash[]): PeriodicVerdict {
  const { first, second, memberId } = leader;
  const findings: PeriodicFinding[] = [];
  if (
    first.hash !== second.hash &&
    first.revision === second.revision &&
    first.compactRevision === second.compactRevision
  ) {
    findings.push({ kind: "own hash changed", memberId });
  }
  let checkedCount = 0;
  for (const peer of peers) {
    if (peer.response.kind !== "hash") continue;
    checkedCount++;
    const { hash, storeRevision } = peer.response;
    if (storeRevision > leader.storeRevision)
      findings.push({ kind: "revision ahead", memberId: peer.memberId, revision: storeRevision });
    const { compactRevision } = hash;
    if (compactRevision > second.compactRevision)
      findings.push({ kind: "compact revision ahead", memberId: peer.memberId, compactRevision });
    if (compactRevision === first.compactRevision && hash.hash !== first.hash && first.isAmbiguous !== true)
      findings.push({ kind: "different hash", memberId: peer.memberId, hash });
  }
  return { findings, checkedCount, corrupt: corruptMember(leader, peers, findings) };
}

function corruptMember(
  { first, memberId }: LeaderHashes,
  peers: readonly PeerHash[],
  findings: readonly PeriodicFinding[],
): bigint | undefined {
  const named = findings[0]?.memberId;
  if (named === undefined || findings.some(({ kind }) => kind !== "different hash")) return named;
  // The only findings are differing hashes. Trust the majority of all members.
  const votes = new Map<number, number>([[first.hash, 1]]);
  let compared = 1;
  for (const { response } of peers) {
    if (response.kind !== "hash" || response.hash.compactRevision !== first.compactRevision) continue;
    votes.set(response.hash.hash, (votes.get(response.hash.hash) ?? 0) + 1);
    compared++;
  }
  for (const [hash, count] of votes)
    if (count >= quorumOf(peers.length + 1)) return hash === first.hash ? named : memberId;
  return compared < peers.length + 1 ? WHOLE_CLUSTER : named;
}
