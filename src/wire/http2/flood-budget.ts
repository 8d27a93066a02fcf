/**
 * A token bucket for frames that cost us work but carry no payload: control frames, empty DATA, resets. Useful frames
 * earn tokens back. The clock is read only when the bucket is empty, so ordinary traffic costs one subtraction.
 */
import type { Clock } from "../../base/io/clock.ts";

export class FloodBudget {
  readonly #clock: Clock;
  readonly #burst: number;
  readonly #perSecond: number;
  #tokens: number;
  #refilledMs: number;

  constructor(clock: Clock, burst: number, perSecond: number) {
    this.#clock = clock;
    this.#burst = burst;
    this.#perSecond = perSecond;
    this.#tokens = burst;
    this.#refilledMs = clock.now();
  }

  /** Takes tokens. Returns false if there are too few, even after the refill for the elapsed time. */
  spend(tokens: number): boolean {
    if (this.#tokens < tokens) {
      const now = this.#clock.now();
      this.#tokens = Math.min(this.#burst, this.#tokens + ((now - this.#refilledMs) / 1000) * this.#perSecond);
      this.#refilledMs = now;
      if (this.#tokens < tokens) return false;
    }
    this.#tokens -= tokens;
    return true;
  }

  earn(tokens: number): void {
    if (this.#tokens < this.#burst) this.#tokens += tokens;
  }
}
