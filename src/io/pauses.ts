/** Sleeps that others may end early: because what is waited for has come about, or because everything ends. */
import type { Clock } from "./clock.ts";

export class Pauses {
  readonly #clock: Clock;
  readonly #ends: Set<() => void>;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#ends = new Set();
  }

  /** Resolves after `ms`, or at the next {@link end}. */
  wait(ms: number): Promise<void> {
    return new Promise((resolve) => {
      const end = (): void => {
        timer.cancel();
        this.#ends.delete(end);
        resolve();
      };
      const timer = this.#clock.setTimer(ms, end);
      this.#ends.add(end);
    });
  }

  /** Ends all that are under way. */
  end(): void {
    for (const end of this.#ends) end();
  }
}
