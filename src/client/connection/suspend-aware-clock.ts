/**
 * A monotonic clock that also counts time during system suspend. Leases expire during a suspend, but the system's
 * monotonic clock stops. So whatever the wall clock gains over the monotonic clock is added. Setting the wall clock
 * forward looks like a suspend, which errs on the safe side. Setting it back has no effect.
 */
import type { Clock } from "../../base/io/clock.ts";

/**
 * Smaller gains are ignored: the wall clock has whole milliseconds, and the two clocks are not read at the same
 * instant.
 */
const JITTER_MS = 50;

export class SuspendAwareClock {
  readonly #clock: Clock;
  /** Wall clock minus monotonic clock, at the last reading. */
  #leadMs = Number.POSITIVE_INFINITY;
  #suspendedMs = 0;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Only the difference between two readings is meaningful. */
  nowMs(): number {
    const monotonicMs = this.#clock.now();
    const leadMs = this.#clock.wallNow() - monotonicMs;
    if (leadMs - this.#leadMs > JITTER_MS) this.#suspendedMs += leadMs - this.#leadMs;
    this.#leadMs = leadMs;
    return monotonicMs + this.#suspendedMs;
  }
}
