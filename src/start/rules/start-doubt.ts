/**
 * Decides which doubts a member starts with: about its Raft log, which restrict its votes (`etcd/raft/doubt.ts`), and
 * about its state, which it must prove before it serves. No doubt ends with time.
 */

import type { DoubtOptions, Position } from "../../etcd/raft/doubt.ts";
import { RESTORE_TERM } from "../../etcd/state/apply/log-outline.ts";
import { copySign } from "../../recovery/rules/copy-sign.ts";
import { type Facts, isFaulty } from "../../recovery/rules/facts.ts";
import type { Assessment, Findings } from "../../recovery/rules/findings.ts";
import type { NewcomerRecord, RecordValues } from "../../recovery/rules/markers.ts";

export interface LogEvidence {
  /** Set if the member began without a log of its cluster, and no peer has confirmed that it is new. */
  readonly newcomer: NewcomerRecord | undefined;
  /** The last index that the backup has of this Raft log, if the WAL ends before it. Otherwise 0. */
  readonly archivedIndex: number;
  /** True if a peer or the operator has confirmed that the log lacks nothing that the cluster needs. */
  readonly isConfirmed: boolean;
}

/** Returns the restrictions on the votes of a member that has other voters, or undefined if there are none. */
export function voteDoubt(
  { database: { index, term } }: Pick<Facts, "database">,
  { log, origin }: Pick<Findings, "log" | "origin">,
  { newcomer, archivedIndex, isConfirmed }: LogEvidence,
): DoubtOptions | undefined {
  // A copy may be older than its original, even if it looks complete.
  const isCopy = origin === "copied";
  const formerVoters = newcomer?.formerVoters ?? [];
  const doubt = { applied: { index, term }, isCopy, committedIndex: archivedIndex, formerVoters };
  if (isConfirmed) return { ...doubt, isLogComplete: true };
  if (log === "doubtful" || isCopy || formerVoters.length > 0) return doubt;
  // In a cluster's first election no log has an entry of any leader, so no write can be lost.
  if (newcomer !== undefined) return { ...doubt, firstTerm: RESTORE_TERM };
  return archivedIndex > 0 ? { ...doubt, isLogComplete: true } : undefined;
}

/**
 * Returns the last committed entry that a damaged copy shows, in the last term that it shows. Such a member cannot take
 * part in an election, so other copies would wait for its position forever. It tells them this one instead. The
 * original files of a member tell nothing: their damaged part may hold acknowledged writes that a recovery can save.
 */
export function damagedCopyEnd(
  { markers, database, log }: Pick<Facts, "markers" | "database" | "log">,
  { problem, origin, standing }: Pick<Assessment, "problem" | "origin" | "standing">,
  lastTerm: number,
): Position | undefined {
  const isCopy = markers.copy.value === "created" && (origin === "copied" || origin === "own");
  if (!isCopy || problem === undefined || standing !== "member") return undefined;
  const index = Math.max(database.index, log.commit, markers.walMark.value?.heldIndex ?? 0);
  return { index, term: Math.max(database.term, lastTerm) };
}

/** Returns why the member's state may differ from that of its peers, or undefined if nothing suggests it. */
export function proofCause(
  { markers, database }: Pick<Facts, "markers" | "database">,
  { origin }: Pick<Findings, "origin">,
): RecordValues["unproven"] | undefined {
  if (origin === "restored" || origin === "copied") return origin;
  const recorded = markers.claim.value?.database ?? "";
  const isReplaced =
    origin === "overwritten" || (recorded !== "" && copySign({ recorded, present: database.identity }) !== undefined);
  return markers.unproven.value ?? (isReplaced || isFaulty(markers.claim) ? "replaced" : undefined);
}
