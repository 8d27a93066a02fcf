/**
 * Time slicing for long jobs on the event loop: a job runs for one "slice" of about a millisecond, and then yields (ADR
 * 0043).
 *
 *     for (const item of millions) {
 *       if (slices.isOver) await slices.next();
 *       ...
 *     }
 *
 * A request that arrives during a slice is read in the next turn, and handled at the end of that turn, after all
 * callbacks that were scheduled earlier. So the next slice skips that turn. Otherwise a put would wait for one slice on
 * its way to the WAL, and for another on its way back.
 */
import type { Clock } from "./clock.ts";

const SLICE_MS_MIN = 1;
const SLICE_MS_MAX = 4;
/**
 * On a busy event loop, a slice lasts this fraction of the time that other work took since the last slice, so that long
 * jobs still make progress.
 */
const BUSY_SHARE = 1 / 4;

export class Slices {
  readonly #clock: Clock;
  #lengthMs: number = SLICE_MS_MIN;
  #endMs: number;

  /** Starts the first slice immediately. */
  constructor(clock: Clock) {
    this.#clock = clock;
    this.#endMs = clock.now() + SLICE_MS_MIN;
  }

  get isOver(): boolean {
    return this.#clock.now() >= this.#endMs;
  }

  /** Starts a new slice immediately. Call it after the job has awaited something else, which let other work run. */
  restart(): void {
    this.#endMs = this.#clock.now() + this.#lengthMs;
  }

  /** Resolves when the next slice starts. */
  next(): Promise<void> {
    return new Promise((resolve) => this.onNext(resolve));
  }

  /** Calls back when the next slice starts. */
  onNext(callback: () => void): void {
    const clock = this.#clock;
    const pausedMs = clock.now();
    const begin = (): void => {
      const shareMs = (clock.now() - pausedMs) * BUSY_SHARE;
      this.#lengthMs = Math.min(SLICE_MS_MAX, Math.max(SLICE_MS_MIN, shareMs));
      this.restart();
      callback();
    };
    clock.nextTurn(() => {
      // If this turn took long, the event loop is busy and every turn has requests, so start without skipping one.
      if (clock.now() - pausedMs >= SLICE_MS_MIN) begin();
      else clock.nextTurn(begin);
    });
  }
}
