/**
 * Decides whether a starting member holds the same state as its cluster (ADR 0067).
 *
 * A "full" proof is due when the data was restored, copied or replaced. It compares all keys, and needs a majority of
 * the voters. Any other start compares only the summaries, and goes on unless a voter is seen to differ.
 */

import { judgeInitialHash } from "../../../etcd/state/corruption/initial-check.ts";
import type { PeerHashResponse } from "../../../etcd/state/corruption/peer-hash.ts";
import type { SnapshotRefusal } from "../../../etcd/state/corruption/state-summary.ts";
import { majorityStanding } from "../../../etcd/state/corruption/voter-hashes.ts";
import { quorumOf } from "../../../etcd/state/membership/reconfig-check.ts";
import type { KeyValueHash } from "../../../etcd/state/mvcc/hash.ts";

/**
 * The result of a comparison with one peer. `isHashOnly` is true for etcd, which shows only their keys.
 */
export type Comparison =
  | { readonly kind: "same"; readonly isHashOnly: boolean }
  | {
      readonly kind: "different";
      readonly isHashOnly: boolean;
      /** What differs, such as "keys" or "leases". */
      readonly parts: readonly string[];
      /** Equal for peers that agree with each other. */
      readonly state: string;
    };

/**
 * - `proven`: the member may serve.
 * - `outvoted`: a majority of the voters agrees on another state.
 * - `disputed`: a voter differs, and no state has a majority.
 * - `incomplete`: no voter differs, but too few were compared.
 */
export type ProofVerdict = "proven" | "outvoted" | "disputed" | "incomplete";

const OWN_STATE = "own";

/** `voters` has the comparison with each other voter, or undefined where there is none. */
export function judgeProof(isVoter: boolean, voters: readonly (Comparison | undefined)[]): ProofVerdict {
  if (voters.length === 0) return "proven";
  // A peer that shows only its keys would agree with both sides of a dispute about leases or users.
  const needsMore = voters.some((each) => each?.kind === "different" && !each.parts.includes("keys"));
  const states = voters.map((each) => {
    if (each?.kind === "different") return each.state;
    return each === undefined || (each.isHashOnly && needsMore) ? undefined : OWN_STATE;
  });
  const standing = majorityStanding(OWN_STATE, isVoter, states);
  if (standing === "confirmed") return "proven";
  return standing === "outvoted" || standing === "disputed" ? standing : "incomplete";
}

/** Returns true if peers that serve without a proof, as etcd does, hold different states. */
export function doHashOnlyPeersDiffer(voters: readonly (Comparison | undefined)[]): boolean {
  const states = voters.flatMap((each) => (each?.isHashOnly ? [each.kind === "same" ? OWN_STATE : each.state] : []));
  return new Set(states).size > 1;
}

/** How long a transfer waits for a comparison to begin. A connected voter may be unable to write its log. */
const COMPARISON_START_MS_MAX = 10_000;

/**
 * Returns true if a starting member must not send its database yet. `witnesses` counts the other voters that are
 * connected and need no snapshot. A comparison needs a committed entry, so without a quorum of those there is nothing
 * to wait for: the cluster needs the receiver.
 */
export function awaitsComparison(facts: {
  readonly comparison: "due" | "running" | "over";
  readonly voters: number;
  readonly witnesses: number;
  readonly waitedMs: number;
}): boolean {
  const { comparison, voters, witnesses, waitedMs } = facts;
  if (comparison === "over" || witnesses === 0 || witnesses + 1 < quorumOf(voters)) return false;
  return comparison === "running" || waitedMs < COMPARISON_START_MS_MAX;
}

/**
 * What the keys of a member that needs a snapshot say about the leader's. `none` if there is nothing to compare, and
 * `unavailable` if a request has failed, or the leader has yet to reach the member's revision.
 */
export type ReceiverEvidence = "confirms" | "contradicts" | "none" | "unavailable";

/**
 * Finds out whether a leader's keys continue those of a member that needs its snapshot. `own` is the leader's hash at
 * the receiver's revision, if it can compute one with the same compaction. `revisionMax` is the highest revision that
 * the leader's log can lead to, since an entry adds at most one.
 */
export function receiverEvidence(
  { own, revisionMax }: { readonly own: KeyValueHash | undefined; readonly revisionMax: number },
  receiver: KeyValueHash,
): ReceiverEvidence {
  if (own === undefined) return receiver.revision > revisionMax ? "contradicts" : "none";
  if (own.hash === receiver.hash) return "confirms";
  return own.isAmbiguous === true ? "none" : "contradicts";
}

export interface SnapshotFacts {
  /** True if the leader's database was restored or replaced, and the receiver has data to lose. */
  readonly isDoubtful: boolean;
  /** True if a majority can be compared without the receiver. Otherwise the proof needs the snapshot. */
  readonly hasWitnesses: boolean;
  readonly evidence: ReceiverEvidence;
  /**
   * Undefined unless the leader's data differs from a voter's. For each such voter: what its keys say about those that
   * the leader and the receiver have in common.
   */
  readonly opponents: readonly ReceiverEvidence[] | undefined;
}

/** Decides on the snapshot of a leader that has not finished its proof, and that no majority has outvoted. */
export function snapshotRefusal(facts: SnapshotFacts): SnapshotRefusal | undefined {
  const { isDoubtful, hasWitnesses, evidence, opponents } = facts;
  if (evidence === "contradicts") return "contradicted";
  if (opponents === undefined)
    return isDoubtful && (hasWitnesses || evidence === "unavailable") ? "unconfirmed" : undefined;
  // The snapshot gives the leader the receiver's vote, so the receiver's own keys must already have taken that side.
  const hasSided = evidence === "confirms" && opponents.length > 0 && opponents.every((each) => each === "contradicts");
  return hasSided ? undefined : "unconfirmed";
}

/** The local store around a request for a peer's hash. The peer has made a linearizable read before it responded. */
export interface HashWindow {
  /** The local hash, computed from before the peer's read. */
  readonly before: KeyValueHash;
  /** The local store after the response and a linearizable read. */
  readonly after: { readonly revision: number; readonly compactRevision: number };
  /** True if `before` includes a write that was committed after this member started. */
  readonly hasNewWrite: boolean;
}

/**
 * Compares the keys with those of a peer that can only hash a revision. Equal hashes alone prove too little: a peer
 * that was restored from a later snapshot has the same past. But a peer with the same state must be within the window.
 * Returns undefined if a write or a compaction got in the way, and the comparison must be repeated.
 */
export function judgeHashWindow(
  { before, after, hasNewWrite }: HashWindow,
  response: PeerHashResponse,
): "same" | "different" | undefined {
  const hasCompacted = after.compactRevision !== before.compactRevision;
  if (response.kind === "future revision") return "different";
  if (response.kind === "compacted") return hasCompacted ? undefined : "different";
  if (response.kind !== "hash") return undefined;
  const { hash, storeRevision } = response;
  if (storeRevision < before.revision || storeRevision > after.revision) return "different";
  if (Math.max(hash.compactRevision, 0) !== Math.max(before.compactRevision, 0))
    return hasCompacted ? undefined : "different";
  if (hash.revision !== before.revision) return undefined;
  if (judgeInitialHash(before, { memberId: 0n, response }) === "different hash")
    return hasCompacted ? undefined : "different";
  // A peer that is a few writes ahead stays within a window that writes have widened. It gives a new write another
  // revision, so a hash that includes one shows the difference.
  return hasNewWrite || after.revision === before.revision ? "same" : undefined;
}
