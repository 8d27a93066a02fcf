/**
 * When a lagging member gets entries from the WAL instead of a snapshot, and which segments are kept for it (ADR 0066).
 */
import type { ListedSegment } from "../../../storage/wal/wal-history.ts";

/** A full disk must leave space for the next segments, and for the database to grow by their writes. */
const RESERVED_SEGMENTS = 3;

/** A part of the log that reaches to its end. */
export interface Lag {
  readonly entries: number;
  readonly bytes: number;
}

export interface CatchUpLimits {
  /** --snapshot-catchup-entries: so many are always worth sending. */
  readonly entries: number;
  /** So many bytes are too. */
  readonly bytes: number;
}

export interface LimitFacts {
  readonly catchupEntries: number;
  /** The operator has lowered --snapshot-catchup-entries, and so asked for snapshots. */
  readonly isLowered: boolean;
  readonly databaseBytes: number;
  /** The largest that the database has been since a member fell behind. That member's may still be as large. */
  readonly peakBytes: number;
  /** Negative if there is none. */
  readonly quotaBytes: number;
}

/**
 * The log is sent while it is smaller than a snapshot, and cannot take its receiver to the quota. A member replays
 * writes faster than the compactions between them free space, and would then raise NOSPACE for the whole cluster.
 */
export function catchUpLimits(facts: LimitFacts): CatchUpLimits {
  const { databaseBytes, peakBytes, quotaBytes } = facts;
  // Pages may be half empty, so a write can take twice its size.
  const fittingBytes = quotaBytes < 0 ? Number.POSITIVE_INFINITY : (quotaBytes - peakBytes) / 2;
  return { entries: facts.catchupEntries, bytes: facts.isLowered ? 0 : Math.min(databaseBytes, fittingBytes) };
}

export function isWorthSending(lag: Lag, limits: CatchUpLimits): boolean {
  return lag.entries <= limits.entries || lag.bytes <= limits.bytes;
}

/**
 * The bytes of the segments after the one with this entry: at most those of the later entries. Undefined if none has
 * it.
 */
export function bytesAfterSegmentOf(segments: readonly ListedSegment[], index: number): number | undefined {
  const at = segments.findLastIndex((segment) => segment.index <= index);
  // The last segment is preallocated, and may be almost empty.
  return at < 0 ? undefined : segments.slice(at + 1, -1).reduce((sum, { bytes }) => sum + bytes, 0);
}

export interface RetentionFacts {
  /** Oldest first. */
  readonly segments: readonly ListedSegment[];
  /** --max-wals. */
  readonly keptAnyway: number;
  /** The last entry of the member that lags most. Its term is needed too. */
  readonly neededIndex: number;
  readonly lastIndex: number;
  readonly catchupEntries: number;
  readonly databaseBytes: number;
  readonly freeDiskBytes: number;
  readonly segmentBytes: number;
}

/**
 * How many of the newest segments to keep. One beyond --max-wals stays while a member needs it, the log after it is
 * worth sending, and the disk has space for a second database, as a defragmentation or a snapshot needs.
 */
export function segmentsToKeep(facts: RetentionFacts): number {
  const { segments, neededIndex, lastIndex, databaseBytes } = facts;
  const limits = { entries: facts.catchupEntries, bytes: databaseBytes };
  let missingBytes = databaseBytes + RESERVED_SEGMENTS * facts.segmentBytes - facts.freeDiskBytes;
  let laterBytes = segments.slice(0, -1).reduce((sum, { bytes }) => sum + bytes, 0);
  let removed = 0;
  for (; removed < segments.length - facts.keptAnyway; removed++) {
    const { bytes } = segments[removed]!;
    const nextIndex = segments[removed + 1]!.index;
    laterBytes -= bytes;
    const later = { entries: lastIndex - nextIndex + 1, bytes: laterBytes };
    if (neededIndex < nextIndex && missingBytes <= 0 && isWorthSending(later, limits)) break;
    missingBytes -= bytes;
  }
  return segments.length - removed;
}
