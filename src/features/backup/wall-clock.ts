/**
 * The wall clock for backup timestamps, with jump detection. A jump is a change in the wall clock's offset from the
 * monotonic clock. `time-marks.ts` defines time marks.
 */

import type { Clock } from "../../base/io/clock.ts";
import type { Logger } from "../../base/io/logger.ts";
import { CLOCK_TOLERANCE_MS } from "../../recovery/backup/archive/object-names.ts";

export interface Reading {
  /** The wall-clock time in Unix milliseconds. */
  readonly timeMs: number;
  readonly offsetMs: number;
  /** True if the clock has jumped since the last reading that was passed to `recorded()`. */
  readonly isAfterJump: boolean;
}

export class WallClock {
  jumpsTotal = 0;
  readonly #clock: Clock;
  readonly #logger: Logger;
  #lastOffsetMs: number;
  #recordedOffsetMs: number;

  constructor({ clock, logger }: { readonly clock: Clock; readonly logger: Logger }) {
    this.#clock = clock;
    this.#logger = logger;
    this.#lastOffsetMs = clock.wallNow() - clock.now();
    this.#recordedOffsetMs = this.#lastOffsetMs;
  }

  /** Reads the clock. Call this regularly, so that slow drift never accumulates into an apparent jump. */
  read(): Reading {
    const timeMs = Math.floor(this.#clock.wallNow());
    const offsetMs = timeMs - this.#clock.now();
    const jumpMs = offsetMs - this.#lastOffsetMs;
    this.#lastOffsetMs = offsetMs;
    if (Math.abs(jumpMs) > CLOCK_TOLERANCE_MS) {
      this.jumpsTotal++;
      this.#logger.warn("the wall clock jumped; backup times around the jump are uncertain", {
        "jump-seconds": Math.round(jumpMs / 1000),
      });
    }
    const isAfterJump = Math.abs(offsetMs - this.#recordedOffsetMs) > CLOCK_TOLERANCE_MS;
    if (!isAfterJump) this.#recordedOffsetMs = offsetMs;
    return { timeMs, offsetMs, isAfterJump };
  }

  /** Notes that a time mark with this reading has been added to the backup. */
  recorded({ offsetMs }: Reading): void {
    this.#recordedOffsetMs = offsetMs;
  }

  /**
   * Returns the current time, consistent with the backup's time marks. It reflects a clock jump only after a mark has
   * recorded that jump.
   */
  logTimeMs(): number {
    const { timeMs, offsetMs } = this.read();
    return Math.floor(timeMs - offsetMs + this.#recordedOffsetMs);
  }
}
