/**
 * Decides how long a light, steady stream of writes waits for its database commit. However small it is, a commit costs
 * two fsyncs and rewriting a path of branch pages. Waiting is safe, because the WAL has already made the writes
 * durable. In the names here, a "batch" is the whole write buffer that waits for that commit.
 *
 * DIVERGES: etcd commits every 100 ms (ADR 0054).
 */

/** A write buffer of this size is worth a commit of its own. */
const WORTHWHILE_BYTES = 1 << 20;
const WORTHWHILE_WRITES = 1000;
/**
 * Only a stream of writes that has lasted this long is delayed. A short burst is committed as in etcd, because tools
 * and tests kill a member after a few puts and then read its database.
 */
const STREAM_AGE_MIN_MS = 5000;

export interface BatchIntervals {
  /** A commit starts once no write has arrived for this long. */
  readonly intervalMs: number;
  /** A commit starts after this long even if writes keep arriving. */
  readonly intervalMaxMs: number;
}

export interface WaitingBatch {
  readonly bytes: number;
  readonly writes: number;
  /** The time since the buffered writes started waiting for their commit. */
  readonly ageMs: number;
  /** The time since the last write. */
  readonly idleMs: number;
  /** The time since the last pause in the writes that was longer than `intervalMaxMs`. */
  readonly streamAgeMs: number;
}

/**
 * Called once the buffered writes have waited for `intervalMs`. Returns the milliseconds until the next check, or 0 to
 * commit them now.
 */
export function commitDelayMs(batch: WaitingBatch, { intervalMs, intervalMaxMs }: BatchIntervals): number {
  if (batch.bytes >= WORTHWHILE_BYTES || batch.writes >= WORTHWHILE_WRITES) return 0;
  if (batch.streamAgeMs < STREAM_AGE_MIN_MS) return 0;
  const delayMs = Math.min(intervalMs - batch.idleMs, intervalMaxMs - batch.ageMs);
  // Timers may fire a little early.
  return delayMs > 1 ? delayMs : 0;
}
