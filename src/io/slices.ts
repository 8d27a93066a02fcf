/**
 * The pace of long work on the event loop: a slice of a millisecond, then the others (ADR 0043).
 *
 *     for (const item of millions) {
 *       if (slices.isOver) await slices.next();
 *       ...
 *     }
 *
 * A request that arrives during a slice is read in the next turn and handled at that turn's end, behind whatever was
 * scheduled before. So the next slice lets that turn pass: otherwise a put would wait for one slice on its way to the
 * log, and for another on its way back.
 */
import type { Clock } from "./clock.ts";

const SLICE_MS_MIN = 1;
const SLICE_MS_MAX = 4;
/** On a busy loop a slice takes this share of what the others took since the last one, so that long work still ends. */
const BUSY_SHARE = 1 / 4;

export class Slices {
  readonly #clock: Clock;
  #lengthMs: number;
  #endMs: number;

  /** The first slice begins now. */
  constructor(clock: Clock) {
    this.#clock = clock;
    this.#lengthMs = SLICE_MS_MIN;
    this.#endMs = clock.now() + SLICE_MS_MIN;
  }

  get isOver(): boolean {
    return this.#clock.now() >= this.#endMs;
  }

  /** Begins a slice at once: for work that has just waited for something else. */
  restart(): void {
    this.#endMs = this.#clock.now() + this.#lengthMs;
  }

  /** Resolves at the beginning of the next slice. */
  next(): Promise<void> {
    return new Promise((resolve) => this.onNext(resolve));
  }

  /** Calls back at the beginning of the next slice. */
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
      // A busy loop has no turn without requests to wait for.
      if (clock.now() - pausedMs >= SLICE_MS_MIN) begin();
      else clock.nextTurn(begin);
    });
  }
}
