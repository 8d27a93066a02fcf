/**
 * Throttles background disk work: decides how long it pauses between steps, as a multiple of the last step's duration.
 * There is no pause while no client writes. While clients write, the pause doubles whenever WAL fsyncs are slower than
 * they are without background work.
 */

const REST_MIN = 1;
/** Even at the longest pause, background work gets an eighth of the time, so it finishes on any disk. */
const REST_MAX = 7;
const RECOVERY = 0.9;
/**
 * After this long without a WAL fsync, clients count as idle. After this long without a step, background work counts as
 * idle.
 */
const QUIET_MS = 1000;
const SLOWDOWN = 2;
/** A smaller increase in fsync time is ignored, so that the jitter of a fast disk does not count as a slowdown. */
const TOLERANCE_MS = 2;
const SMOOTHING = 1 / 16;

export class BackgroundPace {
  /** The moving average of the fsync duration while no background work runs. */
  #usualMs: number | undefined = undefined;
  /** The longest fsync since the last step, or undefined if none has completed. */
  #longestMs: number | undefined = undefined;
  #syncedAtMs: number = Number.NEGATIVE_INFINITY;
  #steppedAtMs: number = Number.NEGATIVE_INFINITY;
  #rest: number = REST_MIN;

  synced(durationMs: number, nowMs: number): void {
    this.#syncedAtMs = nowMs;
    const usualMs = this.#usualMs ?? durationMs;
    if (nowMs - this.#steppedAtMs > QUIET_MS) this.#usualMs = usualMs + SMOOTHING * (durationMs - usualMs);
    else this.#longestMs = Math.max(this.#longestMs ?? 0, durationMs);
  }

  /** Returns the pause before the next step, as a multiple of the last step's duration. Call it after each step. */
  restRatio(nowMs: number): number {
    const longestMs = this.#longestMs;
    this.#longestMs = undefined;
    this.#steppedAtMs = nowMs;
    if (nowMs - this.#syncedAtMs > QUIET_MS) return 0;
    if (longestMs === undefined) return this.#rest;
    const isSlowed = longestMs > SLOWDOWN * (this.#usualMs ?? 0) + TOLERANCE_MS;
    this.#rest = isSlowed ? Math.min(REST_MAX, 2 * this.#rest) : Math.max(REST_MIN, RECOVERY * this.#rest);
    return this.#rest;
  }
}
