/** Node's clock, `speed` times as fast: for tests that would wait seconds for a timer. */
import type { Timer } from "../../src/base/io/clock.ts";
import { NodeClock } from "../../src/base/io/node/clock.ts";

export class FastClock extends NodeClock {
  readonly #speed: number;

  constructor(speed: number) {
    super();
    this.#speed = speed;
  }

  override now(): number {
    return super.now() * this.#speed;
  }

  override setTimer(delayMs: number, callback: () => void): Timer {
    return super.setTimer(delayMs / this.#speed, callback);
  }
}
