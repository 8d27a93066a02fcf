/** Interruptible sleeps. They can be woken early, for example when the awaited condition is met or on shutdown. */
import type { Clock } from "./clock.ts";

export class Pauses {
  readonly #clock: Clock;
  readonly #ends = new Set<() => void>();

  constructor(clock: Clock) {
    this.#clock = clock;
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

  /** Wakes all current sleepers. */
  end(): void {
    for (const end of this.#ends) end();
  }
}
