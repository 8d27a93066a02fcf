/**
 * Runs long jobs in shared time slices (`slices.ts`), so that a hundred concurrent large range reads block the event
 * loop no longer than one does. The jobs' tasks run in FIFO order.
 */
import { Fifo } from "../collections/fifo.ts";
import type { Clock } from "./clock.ts";
import { Slices } from "./slices.ts";

export class LongJobs {
  readonly #slices: Slices;
  readonly #waiting = new Fifo<() => void>();
  #isScheduled = false;

  constructor(clock: Clock) {
    this.#slices = new Slices(clock);
  }

  /** Runs a task in a later time slice. Rejects with the error that the task throws. */
  run<T>(task: () => T): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#waiting.push(() => {
        try {
          resolve(task());
        } catch (error) {
          reject(error);
        }
      });
      this.#schedule();
    });
  }

  /**
   * Calls `step` until it returns true, as often as fits in each time slice. Rejects with the error that `step` throws.
   */
  async repeat(step: () => boolean): Promise<void> {
    const task = (): boolean => {
      while (!step()) if (this.#slices.isOver) return false;
      return true;
    };
    while (!(await this.run(task)));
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
