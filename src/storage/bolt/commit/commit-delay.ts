/**
 * Decides how long a light, steady stream of writes waits for its commit. A commit has a fixed cost of two syncs and
 * a path of branch pages, however little it holds. The WAL has made the writes durable already.
 *
 * DIVERGES: etcd commits every 100 ms (ADR 0054).
 */

/** A batch of this size is worth a commit of its own. */
const WORTHWHILE_BYTES = 1 << 20;
const WORTHWHILE_WRITES = 1000;
/** A short burst is committed as in etcd: tools and tests kill a member after a few puts and read its database. */
const STREAM_AGE_MIN_MS = 5000;

export interface BatchIntervals {
  /** A commit begins once no write has arrived for this long. */
  readonly intervalMs: number;
  /** It begins after this long in any case. */
  readonly intervalMaxMs: number;
}

export interface WaitingBatch {
  readonly bytes: number;
  readonly writes: number;
  /** Since the batch began to wait. */
  readonly ageMs: number;
  /** Since its last write. */
  readonly idleMs: number;
  /** Since the last pause in the writes that was longer than `intervalMaxMs`. */
  readonly streamAgeMs: number;
}

/** Milliseconds until a batch that has waited for one interval should be checked again, or 0 to commit it now. */
export function commitDelayMs(batch: WaitingBatch, { intervalMs, intervalMaxMs }: BatchIntervals): number {
  if (batch.bytes >= WORTHWHILE_BYTES || batch.writes >= WORTHWHILE_WRITES) return 0;
  if (batch.streamAgeMs < STREAM_AGE_MIN_MS) return 0;
  const delayMs = Math.min(intervalMs - batch.idleMs, intervalMaxMs - batch.ageMs);
  // Timers may fire a little early.
  return delayMs > 1 ? delayMs : 0;
}
