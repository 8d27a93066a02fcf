/** The wall clock as the backup records it. A jump shows as a change of its offset from the monotonic clock. */
import { CLOCK_TOLERANCE_MS } from "../../../backup/archive/object-names.ts";
import type { Clock } from "../../../io/clock.ts";
import type { Logger } from "../../../io/logger.ts";

export interface Reading {
  /** Unix milliseconds. */
  readonly timeMs: number;
  readonly offsetMs: number;
  /** The clock has jumped since the last reading that was recorded. */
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

  /** Call it regularly, so that slow drift never adds up to a jump. */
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

  /** The log has a mark with this reading. */
  recorded({ offsetMs }: Reading): void {
    this.#recordedOffsetMs = offsetMs;
  }

  /** The time that fits the log's marks. It follows a jump only once a mark has. */
  logTimeMs(): number {
    const { timeMs, offsetMs } = this.read();
    return Math.floor(timeMs - offsetMs + this.#recordedOffsetMs);
  }
}
