/**
 * Time that never goes back, and goes on while the machine is suspended: a lease ends meanwhile, but the monotonic
 * clock stands still. What the wall clock gains on that one is added. So a wall clock that is set forward looks like a
 * suspend, which errs on the safe side; one that is set back changes nothing.
 */
import type { Clock } from "../../io/clock.ts";

/** The wall clock has whole milliseconds, and the two are not read at the same moment. */
const JITTER_MS = 50;

export class PassingTime {
  readonly #clock: Clock;
  /** Of the wall clock over the monotonic one, at the last reading. */
  #leadMs: number;
  #suspendedMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#leadMs = Number.POSITIVE_INFINITY;
    this.#suspendedMs = 0;
  }

  /** Only differences mean something. */
  nowMs(): number {
    const monotonicMs = this.#clock.now();
    const leadMs = this.#clock.wallNow() - monotonicMs;
    if (leadMs - this.#leadMs > JITTER_MS) this.#suspendedMs += leadMs - this.#leadMs;
    this.#leadMs = leadMs;
    return monotonicMs + this.#suspendedMs;
  }
}
