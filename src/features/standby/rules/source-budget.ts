/**
 * The read budget, which limits the load that a standby puts on its source cluster (ADR 0065). Work adds to two debts,
 * which decrease over time like leaky buckets: reads of the whole database, and the time for which snapshot streams
 * were open. Further work waits while a debt is above its allowance.
 *
 * The costs are those of stock etcd, as `bench/follow-costs.ts` measures them.
 */

import {
  type LateAttempts,
  projectedMs,
  TIMEOUT_MARGIN,
  type Transfer,
  transferTimeoutMs,
} from "../../../base/transfer-speed.ts";
import type { Budget } from "../../../recovery/rules/markers.ts";

/** A Unix time, and the size of the source's database at that time. */
export interface Moment {
  readonly nowMs: number;
  readonly databaseBytes: number;
}

export interface Work {
  readonly reads: number;
  readonly isSnapshot?: boolean;
}

export const SNAPSHOT: Work = { reads: 1, isSnapshot: true };
export const ALL_KEYS: Work = { reads: 1 };
export const HASH: Work = { reads: 0.25 };

/** The read debt decreases by 2 MB of database per second. */
const READ_BYTES_PER_MS = 2000;
/** A database below this size is charged as if it had this size. */
export const DATABASE_BYTES_MIN = 1e6;
/**
 * The read debt above which work waits, by urgency. Routine work has a lower limit, which leaves one read for the
 * comparison that a new connection to the source needs.
 */
export const READS_ALLOWED = { needed: 3, routine: 2 } as const;
/** Once the allowance is used up, snapshot streams are open for at most this share of the time. */
const OPEN_SHARE = 0.2;
const OPEN_MS_ALLOWED = 20_000;
/** A fixed charge per snapshot, so that even short snapshots are taken at most every 30 s. */
const SNAPSHOT_FEE_MS = 6000;

/**
 * Returns the budget with its debts reduced for the elapsed time. If the clock was set back, the debts stay the same.
 */
export function repaid(budget: Budget, { nowMs, databaseBytes }: Moment): Budget {
  const elapsedMs = Math.max(0, nowMs - budget.atMs);
  const reads = Math.max(0, budget.reads - elapsedMs / readMs(databaseBytes));
  return { ...budget, reads, openMs: Math.max(0, budget.openMs - elapsedMs * OPEN_SHARE), atMs: nowMs };
}

/** Returns how long the work must wait, or 0 if it may start. Pass a budget that {@link repaid} has just updated. */
export function waitMs(budget: Budget, work: Work, databaseBytes: number, urgency: keyof typeof READS_ALLOWED): number {
  const forReads = (budget.reads - READS_ALLOWED[urgency]) * readMs(databaseBytes);
  const forSnapshots = work.isSnapshot === true ? (budget.openMs - OPEN_MS_ALLOWED) / OPEN_SHARE : 0;
  return Math.ceil(Math.max(0, forReads, forSnapshots));
}

/** Returns the budget after charging work that starts now. Pass a budget that {@link repaid} has just updated. */
export function charged(budget: Budget, work: Work, databaseBytes: number): Budget {
  const reads = budget.reads + work.reads;
  if (work.isSnapshot !== true) return { ...budget, reads };
  const timeoutMs = snapshotTimeoutMs(databaseBytes, budget.slowness);
  return { ...budget, reads, openMs: budget.openMs + SNAPSHOT_FEE_MS + timeoutMs, deadlineMs: budget.atMs + timeoutMs };
}

/**
 * Refunds the unused time of a snapshot whose stream has closed. Also used after a restart, if the process exited
 * during a snapshot.
 */
export function withSnapshotClosed(budget: Budget, nowMs: number): Budget {
  const unusedMs = Math.max(0, budget.deadlineMs - Math.max(nowMs, budget.atMs));
  return { ...budget, openMs: Math.max(0, budget.openMs - unusedMs), deadlineMs: 0 };
}

function readMs(databaseBytes: number): number {
  return Math.max(DATABASE_BYTES_MIN, databaseBytes) / READ_BYTES_PER_MS;
}

/** A stream is aborted if either side makes no progress for this long. */
export const STALL_MS = 10_000;
const TIMEOUT_MS_MIN = 5000;
/** The maximum growth of `slowness` per attempt, so that one bad attempt cannot extend the deadline to hours. */
const SLOWNESS_STEP_MAX = 8;

/**
 * Returns the time limit for a snapshot. It is needed because on stock etcd an open snapshot blocks a defragmentation,
 * which blocks that member's writes.
 */
export function snapshotTimeoutMs(databaseBytes: number, slowness: number): number {
  return Math.ceil(slowness * transferTimeoutMs(databaseBytes, { baseMs: TIMEOUT_MS_MIN }));
}

/**
 * Returns the budget after a snapshot transfer, and records the transfer in `attempts`. The deadline is extended only
 * after a transfer that missed its deadline (`late`) but never stalled.
 */
export function afterTransfer(
  budget: Budget,
  transfer: Transfer,
  end: "complete" | "late" | "failed",
  attempts: LateAttempts,
): Budget {
  const { slowness: before } = budget;
  const usualMs = snapshotTimeoutMs(transfer.totalBytes, 1);
  if (end !== "late" || transfer.pauseMsMax >= STALL_MS) {
    attempts.reset();
    if (end !== "complete") return budget;
    return { ...budget, slowness: Math.max(1, Math.min((TIMEOUT_MARGIN * projectedMs(transfer)) / usualMs, before)) };
  }
  const slowness = Math.min(attempts.nextTimeoutMs(transfer, before * usualMs) / usualMs, SLOWNESS_STEP_MAX * before);
  const unread = Math.max(0, 1 - transfer.receivedBytes / Math.max(1, transfer.totalBytes));
  // Refund only part of the bytes that were not received, because the source has also read enough to fill the network
  // buffers.
  return { ...budget, slowness, reads: Math.max(0, budget.reads - 0.75 * unread) };
}

/** The revisions that a new watch has to catch up on. */
export interface Backlog {
  readonly revisions: number;
  /** The mean size of recent revisions, or undefined if none was seen. */
  readonly revisionBytes: number | undefined;
  readonly databaseBytes: number;
  readonly usedBytes: { readonly source: number; readonly copy: number };
  /**
   * True if the source is stock etcd, which decodes the whole remaining backlog for every thousand revisions that it
   * sends. etcd-ts does not.
   */
  readonly isStockEtcd: boolean;
}

const PASS_REVISIONS = 1000;
const EVENT_OVERHEAD_BYTES = 400;
const USUAL_REVISION_BYTES = 2000;
/** The bytes that etcd allocates per byte of a snapshot that it sends. */
const SNAPSHOT_COST = 2.3;
/**
 * Below this cost, a watch is used however small the database is, because a snapshot would leave a gap in the standby's
 * backup.
 */
const CHEAP_HISTORY_BYTES = 128e6;

/**
 * Estimates what catching up by watch costs the source, and whether a snapshot would cost less. A backlog of up to one
 * batch (1000 revisions) is normal following, and is not charged.
 */
export function catchUpCost(backlog: Backlog): Work & { readonly prefersSnapshot: boolean } {
  const { revisions, revisionBytes, usedBytes } = backlog;
  if (revisions <= PASS_REVISIONS) return { reads: 0, prefersSnapshot: false };
  const guess = Math.max(usedBytes.source - usedBytes.copy, revisions * USUAL_REVISION_BYTES);
  const stored = Math.min(usedBytes.source, revisionBytes === undefined ? guess : revisions * revisionBytes);
  const passes = backlog.isStockEtcd ? Math.ceil(revisions / PASS_REVISIONS) : 1;
  const cost = ((stored + revisions * EVENT_OVERHEAD_BYTES) * (passes + 1)) / 2;
  const snapshotCost = SNAPSHOT_COST * Math.max(DATABASE_BYTES_MIN, backlog.databaseBytes);
  return { reads: cost / snapshotCost, prefersSnapshot: cost > Math.max(snapshotCost, CHEAP_HISTORY_BYTES) };
}
