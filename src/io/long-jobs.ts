/**
 * Long jobs that share their slices (`slices.ts`): a hundred lists at once hold the event loop no longer than one.
 * Their pieces are done in order.
 */
import { Fifo } from "../base/collections/fifo.ts";
import type { Clock } from "./clock.ts";
import { Slices } from "./slices.ts";

export class LongJobs {
  readonly #slices: Slices;
  readonly #waiting: Fifo<() => void>;
  #isScheduled: boolean;

  constructor(clock: Clock) {
    this.#slices = new Slices(clock);
    this.#waiting = new Fifo();
    this.#isScheduled = false;
  }

  /** Does a piece in a later turn. Rejects with what it throws. */
  run<T>(piece: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#waiting.push(() => {
        try {
          resolve(piece());
        } catch (error) {
          reject(error);
        }
      });
      this.#schedule();
    });
  }

  /** Does short steps, as many in each slice as fit, until one returns true. Rejects with what a step throws. */
  async repeat(step: () => boolean): Promise<void> {
    const piece = (): boolean => {
      while (!step()) if (this.#slices.isOver) return false;
      return true;
    };
    while (!(await this.run(piece)));
  }

  #schedule(): void {
    if (this.#isScheduled || this.#waiting.length === 0) return;
    this.#isScheduled = true;
    this.#slices.onNext(this.#slice);
  }

  readonly #slice = (): void => {
    do this.#waiting.shift()!();
    while (this.#waiting.length > 0 && !this.#slices.isOver);
    this.#isScheduled = false;
    this.#schedule();
  };
}
