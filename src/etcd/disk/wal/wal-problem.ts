/** WAL failures: the problems that reading can return, and the error for a failed write. */
import { type ByteRange, DamageError } from "../../../base/errors/damage-error.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { ProblemOptions } from "../../../base/remedy/problem.ts";
import { lockedProblem } from "../bolt/errors.ts";

/**
 * - `noFiles`: the directory contains no segment.
 * - `noFileForSnapshot`: all segments start after the requested index.
 * - `sequenceGap`: a segment is missing between two others.
 * - `locked`: another process has the WAL open for writing.
 * - `torn`: power was lost during the last write; {@link repairWal} truncates it.
 * - `short`: the WAL ends before an entry that it is known to have contained.
 * - `damaged`: corruption that no crash can explain. The bytes are never overwritten.
 * - `entryGap`: entries are missing between two others, or between the snapshot and the first entry.
 * - `metadataConflict`: the directory contains segments of two members or clusters.
 * - `snapshotMismatch`: the WAL has the snapshot's index with a different term.
 * - `snapshotNotFound`: the WAL has no record of the requested snapshot.
 */
export type WalProblemKind =
  | "noFiles"
  | "noFileForSnapshot"
  | "sequenceGap"
  | "locked"
  | "torn"
  | "short"
  | "damaged"
  | "entryGap"
  | "metadataConflict"
  | "snapshotMismatch"
  | "snapshotNotFound";

export interface WalProblem {
  readonly kind: WalProblemKind;
  /** The segment file, or the directory if the problem concerns no single file. */
  readonly path: string;
  /** The byte offset of the frame in the file. Undefined if the problem has no single location. */
  readonly offset: number | undefined;
  readonly reason: string;
  /**
   * True if the last segment has zeros at the offset, followed by later writes. A slow copy of a live WAL can look like
   * this.
   */
  readonly isHole?: boolean;
  /** The byte range that the disk failed to read, if that is the problem. Such a failure may be transient. */
  readonly failedRead?: ByteRange | undefined;
}

export function problemText(problem: WalProblem): string {
  const place = problem.offset === undefined ? problem.path : `${problem.path} at byte ${problem.offset}`;
  return `wal: ${place}: ${problem.reason}`;
}

export class WalDamagedError extends DamageError {
  override readonly name = "WalDamagedError";
  readonly kind: WalProblemKind;

  constructor(problem: WalProblem) {
    super(problemText(problem), { ...problem, part: "wal", offset: problem.offset ?? -1 });
    this.kind = problem.kind;
  }
}

/**
 * A WAL write or fsync failed. The state on disk is unknown from then on, so the member must stop. The operation is
 * never retried, because after a failed fsync the OS may drop the data and report success the next time.
 */
export class WalWriteError extends Error {
  override readonly name = "WalWriteError";

  constructor(cause: unknown) {
    super(`writing the write-ahead log failed: ${reasonOf(cause)}`, { cause });
  }
}

/** Returns the options that give an error its remedy if another process has locked the segment. */
export function lockOf({ kind, path }: WalProblem): ProblemOptions | undefined {
  return kind === "locked" ? { problem: lockedProblem(path) } : undefined;
}
