/**
 * Keys that somebody else wanted are left alone for a while before they are owned again: twice as long each time that
 * this repeats.
 */
import type { Clock } from "../../io/clock.ts";

const BACKOFF_MS = 2000;
/** So many times the usual at most. */
const BACKOFF_GROWTH_MAX = 16;

export class GivenUpKeys {
  readonly #clock: Clock;
  readonly #backoffMs: number;
  /** When each key was last given up, on the clock, and for how long it is left alone since. */
  readonly #givenUp: Map<string, { readonly at: number; readonly backoffMs: number }>;
  /** When old ones were last taken out of them. */
  #sweptAtMs: number;

  constructor(clock: Clock, backoffMs: number = BACKOFF_MS) {
    this.#clock = clock;
    this.#backoffMs = backoffMs;
    this.#givenUp = new Map();
    this.#sweptAtMs = clock.now();
  }

  mayAcquire(key: string): boolean {
    const last = this.#givenUp.get(key);
    return last === undefined || this.#clock.now() - last.at > last.backoffMs;
  }

  add(key: string): void {
    const now = this.#clock.now();
    const longestMs = this.#backoffMs * BACKOFF_GROWTH_MAX;
    // Not from the front each time: a Map goes through all that were deleted there, 60 us for each key when 40,000 are
    // remembered.
    if (now - this.#sweptAtMs > longestMs) {
      this.#sweptAtMs = now;
      for (const [old, { at }] of this.#givenUp) if (now - at > longestMs) this.#givenUp.delete(old);
    }
    const last = this.#givenUp.get(key);
    const isRecent = last !== undefined && now - last.at <= longestMs;
    let backoffMs = isRecent ? last.backoffMs : this.#backoffMs;
    // Whoever deletes a range waits until nobody owns a key in it: that has to come, however many there are.
    if (isRecent && this.mayAcquire(key)) backoffMs = Math.min(2 * backoffMs, longestMs);
    this.#givenUp.set(key, { at: now, backoffMs });
  }
}
