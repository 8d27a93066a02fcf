/**
 * TLS handshakes that are to begin. Each has the processor for a millisecond or so, and after a restart a thousand
 * clients come at the same moment: all at once they held the loop for a third of a second.
 */
import type { Clock } from "../../../io/clock.ts";
import { TurnBudget } from "../../../io/turn-budget.ts";

export class HandshakeQueue {
  readonly #clock: Clock;
  readonly #waiting: (() => void)[];
  readonly #budget: TurnBudget;
  #isRunning: boolean;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#waiting = [];
    this.#budget = new TurnBudget(clock);
    this.#isRunning = false;
  }

  /** `begin` gives a socket, whose first bytes have been read, to a TLS server. */
  add(begin: () => void): void {
    this.#waiting.push(begin);
    if (!this.#isRunning) void this.#run();
  }

  async #run(): Promise<void> {
    this.#isRunning = true;
    while (this.#waiting.length > 0) {
      if (this.#budget.isSpent) await new Promise<void>((resolve) => this.#budget.wait(resolve));
      const begunMs = this.#clock.now();
      this.#waiting.shift()!();
      // Node handles bytes that were read before in the next tick.
      await new Promise<void>((resolve) => process.nextTick(resolve));
      this.#budget.spend(this.#clock.now() - begunMs);
    }
    this.#isRunning = false;
  }
}
