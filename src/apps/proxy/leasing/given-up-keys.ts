/**
 * Backoff for key ownership. The proxy serves the keys that it owns from memory, and may have to give a key up when it
 * is written (see leasing-kv.ts). Such a key is not acquired again for a while, and the delay doubles each time this
 * repeats.
 */
import type { Clock } from "../../../base/io/clock.ts";

const BACKOFF_MS = 2000;
/** The backoff grows to at most this multiple of its initial value. */
const BACKOFF_GROWTH_MAX = 16;

export class GivenUpKeys {
  readonly #clock: Clock;
  readonly #backoffMs: number;
  /** Per key: when it was last given up, on the monotonic clock, and its current backoff. */
  readonly #givenUp = new Map<string, { readonly at: number; readonly backoffMs: number }>();
  /** When expired entries were last removed. */
  #sweptAtMs: number;

  constructor(clock: Clock, backoffMs: number = BACKOFF_MS) {
    this.#clock = clock;
    this.#backoffMs = backoffMs;
    this.#sweptAtMs = clock.now();
  }

  mayAcquire(key: string): boolean {
    const last = this.#givenUp.get(key);
    return last === undefined || this.#clock.now() - last.at > last.backoffMs;
  }

  add(key: string): void {
    const now = this.#clock.now();
    const longestMs = this.#backoffMs * BACKOFF_GROWTH_MAX;
    // Sweep periodically instead of trimming the oldest entry on each call. A Map scans all deleted entries at its
    // front, which cost 60 us per key with 40,000 entries.
    if (now - this.#sweptAtMs > longestMs) {
      this.#sweptAtMs = now;
      for (const [old, { at }] of this.#givenUp) if (now - at > longestMs) this.#givenUp.delete(old);
    }
    const last = this.#givenUp.get(key);
    const isRecent = last !== undefined && now - last.at <= longestMs;
    let backoffMs = isRecent ? last.backoffMs : this.#backoffMs;
    // Double the backoff, because a range delete waits until no key in the range is owned. However many keys there are,
    // the backoff then grows until the first is not reacquired before the last is given up.
    if (isRecent && this.mayAcquire(key)) backoffMs = Math.min(2 * backoffMs, longestMs);
    this.#givenUp.set(key, { at: now, backoffMs });
  }
}
