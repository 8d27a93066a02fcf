/**
 * How much a standby may ask of its source (ADR 0065). Work adds to two debts, which time repays: reads of the whole
 * database, and the time for which snapshots were open. Further work waits while a debt is above its allowance.
 *
 * The costs are those of stock etcd, as `bench/follow-costs.ts` measures them.
 */
import { type LateAttempts, projectedMs, TIMEOUT_MARGIN, type Transfer } from "../../base/transfer-speed.ts";

export interface Budget {
  /** The debt of reads. A snapshot is one. */
  readonly reads: number;
  /** The debt of open snapshots. One that is under way counts until its deadline. */
  readonly openMs: number;
  /** The Unix time at which the debts were as above. */
  readonly atMs: number;
  /** The Unix time of the deadline of the snapshot that is under way; 0 if there is none. */
  readonly deadlineMs: number;
  /** The factor by which a slow link or disk stretches the deadline of a snapshot; at least 1. */
  readonly slowness: number;
}

export const UNUSED_BUDGET: Budget = { reads: 0, openMs: 0, atMs: 0, deadlineMs: 0, slowness: 1 };

/** The source's database at a Unix time. */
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

/** The debt of reads is repaid at 2 MB of the database a second. */
export const READ_BYTES_PER_MS = 2000;
/** A smaller database counts as this large. */
export const DATABASE_BYTES_MIN = 1e6;
/** Routine work leaves the last read of the allowance to a new connection. */
export const READS_ALLOWED = { needed: 3, routine: 2 } as const;
/** Snapshots are open for at most this share of the time, beyond the allowance. */
export const OPEN_SHARE = 0.2;
export const OPEN_MS_ALLOWED = 20_000;
/** Added for each snapshot, so that short ones come at most every 30 s. */
export const SNAPSHOT_FEE_MS = 6000;

/** The budget as time has left it. A clock that was set back repays nothing, and adds nothing. */
export function repaid(budget: Budget, { nowMs, databaseBytes }: Moment): Budget {
  const elapsedMs = Math.max(0, nowMs - budget.atMs);
  const reads = Math.max(0, budget.reads - elapsedMs / readMs(databaseBytes));
  return { ...budget, reads, openMs: Math.max(0, budget.openMs - elapsedMs * OPEN_SHARE), atMs: nowMs };
}

/** How long the work must wait; 0 if it may begin. The budget must be {@link repaid}. */
export function waitMs(budget: Budget, work: Work, databaseBytes: number, urgency: keyof typeof READS_ALLOWED): number {
  const forReads = (budget.reads - READS_ALLOWED[urgency]) * readMs(databaseBytes);
  const forSnapshots = work.isSnapshot === true ? (budget.openMs - OPEN_MS_ALLOWED) / OPEN_SHARE : 0;
  return Math.ceil(Math.max(0, forReads, forSnapshots));
}

/** The budget when the work begins. It must be {@link repaid}. */
export function charged(budget: Budget, work: Work, databaseBytes: number): Budget {
  const reads = budget.reads + work.reads;
  if (work.isSnapshot !== true) return { ...budget, reads };
  const timeoutMs = snapshotTimeoutMs(databaseBytes, budget.slowness);
  return { ...budget, reads, openMs: budget.openMs + SNAPSHOT_FEE_MS + timeoutMs, deadlineMs: budget.atMs + timeoutMs };
}

/** The budget once no snapshot is open any more, also because the process has ended. */
export function withSnapshotClosed(budget: Budget, nowMs: number): Budget {
  const unusedMs = Math.max(0, budget.deadlineMs - Math.max(nowMs, budget.atMs));
  return { ...budget, openMs: Math.max(0, budget.openMs - unusedMs), deadlineMs: 0 };
}

function readMs(databaseBytes: number): number {
  return Math.max(DATABASE_BYTES_MIN, databaseBytes) / READ_BYTES_PER_MS;
}

/** A stream is given up if either side stands still for so long. */
export const STALL_MS = 10_000;
const TIMEOUT_MS_MIN = 5000;
const SNAPSHOT_BYTES_PER_MS = 10_000;
/** One bad attempt must not earn a deadline of hours. */
const SLOWNESS_STEP_MAX = 8;

/** While a snapshot is open, a defragmentation of stock etcd waits for it, and that member's writes wait for both. */
export function snapshotTimeoutMs(databaseBytes: number, slowness: number): number {
  return Math.ceil(slowness * (TIMEOUT_MS_MIN + databaseBytes / SNAPSHOT_BYTES_PER_MS));
}

/** Whether it has run long enough to show that it will miss its deadline. */
export function isHopeless(transfer: Transfer, timeoutMs: number): boolean {
  return transfer.elapsedMs - transfer.pauseMsMax >= TIMEOUT_MS_MIN && projectedMs(transfer) > timeoutMs;
}

/**
 * The budget after a snapshot, which is added to `attempts`. Only a `late` one that kept moving can earn a longer
 * deadline.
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
  // The source has also filled the buffers on the way.
  return { ...budget, slowness, reads: Math.max(0, budget.reads - 0.75 * unread) };
}

/** The revisions that a new watch has to catch up on. */
export interface Backlog {
  readonly revisions: number;
  /** The mean size of recent revisions; undefined if none was seen. */
  readonly revisionBytes: number | undefined;
  readonly databaseBytes: number;
  readonly usedBytes: { readonly source: number; readonly copy: number };
  /** Stock etcd decodes the whole rest of the backlog for each thousand revisions that it sends. etcd-ts does not. */
  readonly isStockEtcd: boolean;
}

const PASS_REVISIONS = 1000;
const EVENT_OVERHEAD_BYTES = 400;
const USUAL_REVISION_BYTES = 2000;
/** etcd allocates so many bytes for each byte of a snapshot. */
const SNAPSHOT_COST = 2.3;
/** Less than this is not worth a gap in the backup, however small the database is. */
const CHEAP_HISTORY_BYTES = 128e6;

/**
 * What the history costs the source, and whether a snapshot would cost it less. One pass is ordinary following, and
 * free.
 */
export function catchingUp(backlog: Backlog): Work & { readonly prefersSnapshot: boolean } {
  const { revisions, revisionBytes, usedBytes } = backlog;
  if (revisions <= PASS_REVISIONS) return { reads: 0, prefersSnapshot: false };
  const guess = Math.max(usedBytes.source - usedBytes.copy, revisions * USUAL_REVISION_BYTES);
  const stored = Math.min(usedBytes.source, revisionBytes === undefined ? guess : revisions * revisionBytes);
  const passes = backlog.isStockEtcd ? Math.ceil(revisions / PASS_REVISIONS) : 1;
  const cost = ((stored + revisions * EVENT_OVERHEAD_BYTES) * (passes + 1)) / 2;
  const snapshotCost = SNAPSHOT_COST * Math.max(DATABASE_BYTES_MIN, backlog.databaseBytes);
  return { reads: cost / snapshotCost, prefersSnapshot: cost > Math.max(snapshotCost, CHEAP_HISTORY_BYTES) };
}
