/**
 * A revision that is derived from the time (ADR 0062). It grows faster than a cluster's, so it is above the revisions
 * that followed any earlier use of it, even if their data is gone.
 */

/** The epoch is 2026-01-01. The revision has at most 14 digits until 2057, which is what Lua clients print exactly. */
const CLOCK = { epochMs: 1_767_225_600_000, revisionsPerMs: 100, max: 2 ** 50 };

/** Returns the revision for a time, or 0 if the clock is absurd. */
export function clockRevision(nowMs: number): number {
  const revision = Math.floor(nowMs - CLOCK.epochMs) * CLOCK.revisionsPerMs;
  return revision > 0 && revision <= CLOCK.max ? revision : 0;
}

/** Returns the time at which a restore with --member made this cluster ID. Meaningless for any other ID. */
export function restoreTimeMs(clusterId: bigint): number {
  return Number(clusterId >> 32n) * 1000;
}
