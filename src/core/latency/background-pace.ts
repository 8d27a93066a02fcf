/**
 * How long background work rests between its steps, as a multiple of the time that a step took. It does not rest while
 * nobody writes. Otherwise the rest doubles whenever the WAL has synced more slowly than it does without that work.
 */

const REST_MIN = 1;
/** The work still gets an eighth of the time, and so ends on any disk. */
const REST_MAX = 7;
const RECOVERY = 0.9;
/** After this long without a sync nobody writes, and without a step no work runs. */
const QUIET_MS = 1000;
const SLOWDOWN = 2;
/** Below this, the variation of a fast disk would count as a slowdown. */
const TOLERANCE_MS = 2;
const SMOOTHING = 1 / 16;

export class BackgroundPace {
  /** Of the syncs while no background work runs. */
  #usualMs: number | undefined = undefined;
  /** Since the last step; undefined if none has ended. */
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

  /** Call it after each step. */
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
