/**
 * Decides when a lagging member is sent entries from the WAL instead of a snapshot, and which WAL segments are kept for
 * such a member (ADR 0066).
 */
import type { ListedSegment } from "../../disk/wal/wal-history.ts";

/**
 * Free disk space to reserve, in WAL segments: for the next segments, and for the growth of the database from their
 * writes.
 */
const RESERVED_SEGMENTS = 3;

/** How far a member lags: the size of the log from the first entry that the member lacks to the last entry. */
export interface Lag {
  readonly entries: number;
  readonly bytes: number;
}

export interface CatchUpLimits {
  /** --snapshot-catchup-entries. A lag of up to this many entries is always served from the log. */
  readonly entries: number;
  /** A lag of up to this many bytes is also served from the log. */
  readonly bytes: number;
}

/**
 * Whether the leader's database can be sent in place of entries.
 * - `doubtful`: it was restored or replaced, and no majority has confirmed it yet.
 * - `unusable`: it is damaged, or differs from a voter's.
 */
export type DatabaseTrust = "trusted" | "doubtful" | "unusable";

export interface LimitFacts {
  readonly trust: DatabaseTrust;
  readonly catchupEntries: number;
  /**
   * True if the operator has set --snapshot-catchup-entries below its default, which is taken as a preference for
   * snapshots.
   */
  readonly isLowered: boolean;
  readonly databaseBytes: number;
  /**
   * The peak size of the database since a member fell behind. The lagging member's database may still be that large.
   */
  readonly peakBytes: number;
  /** The backend quota, or a negative number if there is no quota. */
  readonly quotaBytes: number;
}

/**
 * The log is sent as long as it is smaller than a snapshot and cannot push the receiver's database to the quota. A
 * member replays writes faster than the compactions between them free space, so it could otherwise raise NOSPACE for
 * the whole cluster.
 *
 * A leader that cannot vouch for its database sends the log however long it is. The receiver then keeps its own data,
 * completes the quorum, and can be compared with the leader (ADR 0067).
 */
export function catchUpLimits(facts: LimitFacts): CatchUpLimits {
  const { catchupEntries: entries, databaseBytes, peakBytes, quotaBytes, trust } = facts;
  if (trust === "unusable") return { entries, bytes: Number.POSITIVE_INFINITY };
  // Pages may be half empty, so a write can take twice its size.
  const fittingBytes = quotaBytes < 0 ? Number.POSITIVE_INFINITY : (quotaBytes - peakBytes) / 2;
  if (trust === "doubtful") return { entries, bytes: fittingBytes };
  return { entries, bytes: facts.isLowered ? 0 : Math.min(databaseBytes, fittingBytes) };
}

export function shouldSendEntries(lag: Lag, limits: CatchUpLimits): boolean {
  return lag.entries <= limits.entries || lag.bytes <= limits.bytes;
}

/**
 * Returns the size of the WAL segments after the segment that holds entry `index`, which is a lower bound on the size
 * of the later entries. Returns undefined if no segment holds the entry.
 */
export function bytesAfterSegmentOf(segments: readonly ListedSegment[], index: number): number | undefined {
  const at = segments.findLastIndex((segment) => segment.index <= index);
  // The last segment is preallocated, and may be almost empty.
  return at < 0 ? undefined : segments.slice(at + 1, -1).reduce((sum, { bytes }) => sum + bytes, 0);
}

export interface RetentionFacts {
  /** The WAL segments, oldest first. */
  readonly segments: readonly ListedSegment[];
  /** The number of segments that are always kept (--max-wals). */
  readonly segmentsMin: number;
  /** The last index of the member that lags most. That entry must be kept too, because its term is needed. */
  readonly neededIndex: number;
  readonly lastIndex: number;
  readonly catchupEntries: number;
  readonly databaseBytes: number;
  readonly freeDiskBytes: number;
  readonly segmentBytes: number;
}

/**
 * Returns how many of the newest WAL segments to keep. A segment beyond --max-wals is kept while a member needs it, the
 * log after it is cheaper to send than a snapshot, and the disk has space for a second database (which a
 * defragmentation or a snapshot needs).
 */
export function segmentsToKeep(facts: RetentionFacts): number {
  const { segments, neededIndex, lastIndex, databaseBytes } = facts;
  const limits = { entries: facts.catchupEntries, bytes: databaseBytes };
  let missingBytes = databaseBytes + RESERVED_SEGMENTS * facts.segmentBytes - facts.freeDiskBytes;
  let laterBytes = segments.slice(0, -1).reduce((sum, { bytes }) => sum + bytes, 0);
  let removed = 0;
  for (; removed < segments.length - facts.segmentsMin; removed++) {
    const { bytes } = segments[removed]!;
    const nextIndex = segments[removed + 1]!.index;
    laterBytes -= bytes;
    const later = { entries: lastIndex - nextIndex + 1, bytes: laterBytes };
    if (neededIndex < nextIndex && missingBytes <= 0 && shouldSendEntries(later, limits)) break;
    missingBytes -= bytes;
  }
  return segments.length - removed;
}
