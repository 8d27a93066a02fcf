/**
 * Decides when a member defragments, runs an emergency compaction, and clears its NOSPACE alarm
 * (docs/guide/self-repair.md). `quota-guard.ts` defines restrictions and the reserve.
 */

/** Below this share of the quota, the database file counts as having enough free space. */
const FULL_RATIO = 0.9;
const NEAR_QUOTA_RATIO = 0.8;
const NEAR_QUOTA_FREE_RATIO = 0.1;
const ROUTINE_FREE_RATIO = 0.45;
const ROUTINE_BYTES_MIN = 100 * 1024 * 1024;
const ADVICE_RATIO = 0.7;
/**
 * During a restriction, an emergency compaction runs only if the expired history (revisions older than the retention
 * period) is at least this share of the quota. Less is left to the next regular compaction.
 */
const RESCUE_RATIO = 0.025;
/**
 * A defragmentation is worthwhile if it leaves this share of the quota free, which ends the restriction. A runaway
 * writer would refill a smaller amount immediately.
 */
const RELIEF_FREE_RATIO = 0.02;
/**
 * A share of the reserve, with two uses. An urgent defragmentation starts when less than this is free, which leaves
 * space for a compaction's next commit. The file must also have grown by this much since the last defragmentation.
 */
const RESERVE_MARGIN_SHARE = 1 / 4;

/**
 * The minimum duration of an alarm or a restriction. It limits the flapping caused by a request that is larger than the
 * free space, and gives monitoring time to notice.
 */
export const ALARM_MS_MIN = 15_000;

export interface SpaceUsage {
  readonly sizeBytes: number;
  readonly inUseBytes: number;
  /** The backend quota. Infinity if there is none. */
  readonly quotaBytes: number;
  /** Set while the quota guard rejects writes to some resources. */
  readonly restriction?: RestrictedSpace | undefined;
}

interface RestrictedSpace {
  /** An estimate of the file size after a defragmentation. */
  readonly packedBytes: number;
  readonly reserveBytes: number;
}

export interface DefragmentationNeed {
  readonly reason: string;
  /** The delay per member that defragments before this one, so that members do not all pause at once. */
  readonly staggerMs: number;
  /** The minimum time since the last defragmentation, or since the member started. */
  readonly pauseMs: number;
}

export interface DefragmentationContext {
  /** True if any member has raised NOSPACE. */
  readonly isAlarmed: boolean;
  readonly isCompactedSinceLastRun: boolean;
  /** True if there is a leader and every voter is connected. */
  readonly isHealthy: boolean;
}

export function isWellBelowQuota({ sizeBytes, quotaBytes }: Pick<SpaceUsage, "sizeBytes" | "quotaBytes">): boolean {
  return sizeBytes < FULL_RATIO * quotaBytes;
}

/**
 * Whether the NOSPACE alarm may be cleared. With a reserve, the alarm means that the reserve is used up. It is cleared
 * once half the reserve is free, while the quota guard keeps rejecting the resources that filled the quota.
 */
export function mayClearAlarm(usage: SpaceUsage, reserveBytes: number): boolean {
  return reserveBytes > 0 ? usage.sizeBytes < usage.quotaBytes + reserveBytes / 2 : isWellBelowQuota(usage);
}

/** Whether the database is full enough to report to the operator what fills it. */
export function needsAdvice({ inUseBytes, quotaBytes }: SpaceUsage): boolean {
  return inUseBytes >= ADVICE_RATIO * quotaBytes;
}

/**
 * Whether a compaction is needed under a NOSPACE alarm, because a defragmentation alone would leave the file close to
 * the quota.
 */
export function needsCompaction({ inUseBytes, quotaBytes }: SpaceUsage): boolean {
  return inUseBytes >= NEAR_QUOTA_RATIO * quotaBytes;
}

/**
 * Whether enough history has expired to justify an emergency compaction, which reads the whole database. Writes
 * continue during a restriction, so a little history is always expiring.
 */
export function needsRescueCompaction({ quotaBytes }: SpaceUsage, expiredBytes: number): boolean {
  return expiredBytes >= RESCUE_RATIO * quotaBytes;
}

export function isFileNearQuota({ sizeBytes, quotaBytes }: SpaceUsage): boolean {
  return sizeBytes >= NEAR_QUOTA_RATIO * quotaBytes;
}

function hasFreePages({ sizeBytes, inUseBytes }: Omit<SpaceUsage, "quotaBytes">): boolean {
  return sizeBytes - inUseBytes >= NEAR_QUOTA_FREE_RATIO * sizeBytes;
}

export function defragmentationNeed(
  usage: SpaceUsage,
  context: DefragmentationContext,
): DefragmentationNeed | undefined {
  const { sizeBytes, inUseBytes, quotaBytes } = usage;
  // A compaction may leave pages half empty without freeing any, so every compaction justifies one defragmentation.
  const mayFreeSpace = context.isCompactedSinceLastRun || isWellBelowQuota({ ...usage, sizeBytes: inUseBytes });
  if (
    context.isAlarmed &&
    (hasFreePages(usage) || (!isWellBelowQuota(usage) && mayFreeSpace)) &&
    sizeBytes >= quotaBytes / 2
  )
    return { reason: "the NOSPACE alarm is raised", staggerMs: 0, pauseMs: 10_000 };
  if (!isWellBelowQuota(usage) && relievesRestriction(usage))
    return { reason: "the quota guard refuses writes", staggerMs: 4000, pauseMs: 10_000 };
  const free = `${Math.round(100 * (1 - inUseBytes / sizeBytes))}% of the file is free`;
  if (isFileNearQuota(usage) && hasFreePages(usage))
    return { reason: `${free}, and it is close to the quota`, staggerMs: 10_000, pauseMs: 60_000 };
  if (context.isHealthy && sizeBytes >= ROUTINE_BYTES_MIN && inUseBytes <= (1 - ROUTINE_FREE_RATIO) * sizeBytes)
    return { reason: free, staggerMs: 36_000, pauseMs: 600_000 };
  return undefined;
}

/**
 * Whether a defragmentation would help during a restriction. The cluster is still serving, so the required gain is
 * higher than under an alarm.
 */
function relievesRestriction(usage: SpaceUsage): boolean {
  const { sizeBytes, quotaBytes, restriction } = usage;
  if (restriction === undefined) return false;
  const { packedBytes, reserveBytes } = restriction;
  if (sizeBytes >= quotaBytes && packedBytes < (1 - RELIEF_FREE_RATIO) * quotaBytes) return true;
  if (hasFreePages({ sizeBytes, inUseBytes: packedBytes })) return true;
  return sizeBytes >= quotaBytes + reserveBytes / 2 && sizeBytes - packedBytes >= reserveBytes / 4;
}

/**
 * Whether the file is about to outgrow the reserve during a restriction, so that a defragmentation cannot wait. A
 * compaction can grow the file: it merges leaves with large values into longer leaves, which do not fit into the page
 * runs that it frees.
 *
 * `smallestBytes` is the file's minimum size since the last defragmentation. The test uses the growth since then and
 * not the free pages, because pages pinned by a reader count as in use. This also prevents repeated defragmentations
 * that gain nothing.
 */
export function threatensReserve(
  { sizeBytes, smallestBytes }: { sizeBytes: number; smallestBytes: number },
  { quotaBytes, reserveBytes }: { quotaBytes: number; reserveBytes: number },
): boolean {
  const marginBytes = RESERVE_MARGIN_SHARE * reserveBytes;
  if (reserveBytes === 0 || sizeBytes - smallestBytes < marginBytes) return false;
  return sizeBytes >= quotaBytes + reserveBytes - marginBytes;
}

/**
 * Returns how many members defragment before this one. They go in ID order, with the leader last. Without staggering,
 * all would start together after the same compaction.
 */
export function staggerRank(
  memberIds: readonly bigint[],
  { memberId, leader }: { memberId: bigint; leader: bigint },
): number {
  return memberIds.filter((id) => id !== leader && (memberId === leader || id < memberId)).length;
}
