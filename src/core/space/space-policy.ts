/** When a member defragments, compacts as a rescue, and clears its quota alarm (docs/guide/self-repair.md). */

/** Below this share of the quota the file has room. */
const ROOM_RATIO = 0.9;
const NEAR_QUOTA_RATIO = 0.8;
const NEAR_QUOTA_FREE_RATIO = 0.1;
const ROUTINE_FREE_RATIO = 0.45;
const ROUTINE_BYTES_MIN = 100 * 1024 * 1024;
const ADVICE_RATIO = 0.7;
/** During a restriction, less expired history than this share of the quota is left to the next regular compaction. */
const RESCUE_RATIO = 0.025;
/**
 * A defragmentation that leaves this share of the quota free ends a restriction. A runaway would refill less at once.
 */
const CURE_ROOM_RATIO = 0.02;
/**
 * Of the reserve: the room that is kept for a compaction's next commit, and the least growth between two urgent runs.
 */
const RESERVE_MARGIN_SHARE = 1 / 4;

/**
 * The least duration of an alarm or a restriction. It limits the flapping that a request larger than the remaining room
 * causes, and lets monitoring see it.
 */
export const ALARM_MS_MIN = 15_000;

export interface SpaceUsage {
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  /** Infinity without a quota. */
  readonly quotaBytes: number;
  /** Set while the quota guard refuses resources. */
  readonly restriction?: RestrictedSpace | undefined;
}

interface RestrictedSpace {
  /** An estimate of the size after a defragmentation. */
  readonly packedBytes: number;
  readonly reserveBytes: number;
}

export interface DefragmentationNeed {
  readonly reason: string;
  /** The wait for each member that goes earlier. */
  readonly staggerMs: number;
  /** The least time since the last run, or since the member started. */
  readonly pauseMs: number;
}

export interface DefragmentationContext {
  /** Some member has raised NOSPACE. */
  readonly isAlarmed: boolean;
  readonly isCompactedSinceLastRun: boolean;
  /** There is a leader, and every voter is connected. */
  readonly isHealthy: boolean;
}

export function hasRoom({ sizeBytes, quotaBytes }: Pick<SpaceUsage, "sizeBytes" | "quotaBytes">): boolean {
  return sizeBytes < ROOM_RATIO * quotaBytes;
}

/** With a reserve the alarm stands for its end, and the guard goes on refusing the culprits. */
export function mayEndAlarm(usage: SpaceUsage, reserveBytes: number): boolean {
  return reserveBytes > 0 ? usage.sizeBytes < usage.quotaBytes + reserveBytes / 2 : hasRoom(usage);
}

/** Whether the operator should hear what fills the database. */
export function needsAdvice({ inUseBytes, quotaBytes }: SpaceUsage): boolean {
  return inUseBytes >= ADVICE_RATIO * quotaBytes;
}

/** Under an alarm: whether a defragmentation alone would leave the file close to the quota. */
export function needsCompaction({ inUseBytes, quotaBytes }: SpaceUsage): boolean {
  return inUseBytes >= NEAR_QUOTA_RATIO * quotaBytes;
}

/** During a restriction writes go on, so some history always expires. Each compaction reads the whole database. */
export function isWorthRescue({ quotaBytes }: SpaceUsage, expiredBytes: number): boolean {
  return expiredBytes >= RESCUE_RATIO * quotaBytes;
}

export function isFileNearQuota({ sizeBytes, quotaBytes }: SpaceUsage): boolean {
  return sizeBytes >= NEAR_QUOTA_RATIO * quotaBytes;
}

export function hasFreePages({ sizeBytes, inUseBytes }: Omit<SpaceUsage, "quotaBytes">): boolean {
  return sizeBytes - inUseBytes >= NEAR_QUOTA_FREE_RATIO * sizeBytes;
}

export function defragmentationNeed(
  usage: SpaceUsage,
  context: DefragmentationContext,
): DefragmentationNeed | undefined {
  const { sizeBytes, inUseBytes, quotaBytes } = usage;
  // A compaction may leave pages half empty and none free, so each one earns a run.
  const mayMakeRoom = context.isCompactedSinceLastRun || hasRoom({ ...usage, sizeBytes: inUseBytes });
  if (context.isAlarmed && (hasFreePages(usage) || (!hasRoom(usage) && mayMakeRoom)) && sizeBytes >= quotaBytes / 2)
    return { reason: "the NOSPACE alarm is raised", staggerMs: 0, pauseMs: 10_000 };
  if (!hasRoom(usage) && relievesRestriction(usage))
    return { reason: "the quota guard refuses writes", staggerMs: 4000, pauseMs: 10_000 };
  const free = `${Math.round(100 * (1 - inUseBytes / sizeBytes))}% of the file is free`;
  if (isFileNearQuota(usage) && hasFreePages(usage))
    return { reason: `${free}, and it is close to the quota`, staggerMs: 10_000, pauseMs: 60_000 };
  if (context.isHealthy && sizeBytes >= ROUTINE_BYTES_MIN && inUseBytes <= (1 - ROUTINE_FREE_RATIO) * sizeBytes)
    return { reason: free, staggerMs: 36_000, pauseMs: 600_000 };
  return undefined;
}

/** The cluster is still serving, so a defragmentation must promise more than under an alarm. */
function relievesRestriction(usage: SpaceUsage): boolean {
  const { sizeBytes, quotaBytes, restriction } = usage;
  if (restriction === undefined) return false;
  const { packedBytes, reserveBytes } = restriction;
  if (sizeBytes >= quotaBytes && packedBytes < (1 - CURE_ROOM_RATIO) * quotaBytes) return true;
  if (hasFreePages({ sizeBytes, inUseBytes: packedBytes })) return true;
  return sizeBytes >= quotaBytes + reserveBytes / 2 && sizeBytes - packedBytes >= reserveBytes / 4;
}

/**
 * During a restriction: whether the file is about to pass the reserve, so that a defragmentation cannot wait. A
 * compaction joins leaves of large values into longer ones, which fit none of the runs that it frees.
 *
 * `smallestBytes` is the file's least size since the last defragmentation. Growth since then counts, not free pages,
 * since pages that a reader pins are in use. That also rules out a series of runs that gain nothing.
 */
export function threatensReserve(
  { sizeBytes, smallestBytes }: { sizeBytes: number; smallestBytes: number },
  { quotaBytes, reserveBytes }: { quotaBytes: number; reserveBytes: number },
): boolean {
  const marginBytes = RESERVE_MARGIN_SHARE * reserveBytes;
  if (reserveBytes === 0 || sizeBytes - smallestBytes < marginBytes) return false;
  return sizeBytes >= quotaBytes + reserveBytes - marginBytes;
}

/** How many members go before this one: by ID, and the leader last. All see the same compaction at the same time. */
export function staggerRank(
  memberIds: readonly bigint[],
  { memberId, leader }: { memberId: bigint; leader: bigint },
): number {
  return memberIds.filter((id) => id !== leader && (memberId === leader || id < memberId)).length;
}
