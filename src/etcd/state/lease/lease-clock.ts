/**
 * The clock for lease expiry: monotonic time minus pauses of the process, such as SIGSTOP or a VM migration. Renewals
 * wait in the sockets during a pause, so the pause must not count against their leases.
 * DIVERGES: etcd counts pauses too (ADR 0031).
 *
 * A running member reads this clock at least every {@link LEASE_TICK_MS}. A gap of more than two ticks is treated as a
 * pause, and counts as one tick. So leases still expire on a member that stalls repeatedly, only later.
 */

/** How often the leader looks for expired leases. */
export const LEASE_TICK_MS = 500;
const GAP_MS_MAX = 2 * LEASE_TICK_MS;

export class LeaseClock {
  /** Monotonic time of the last reading. Undefined before the first. */
  #lastMs: number | undefined = undefined;
  #pausedMs = 0;
  #reportedMs = 0;

  /** Converts monotonic time to lease time. */
  at(nowMs: number): number {
    const gapMs = nowMs - (this.#lastMs ?? nowMs);
    if (gapMs > GAP_MS_MAX) this.#pausedMs += gapMs - LEASE_TICK_MS;
    this.#lastMs = nowMs;
    return nowMs - this.#pausedMs;
  }

  /** Returns the pause time that was detected since the last call. */
  takePausedMs(): number {
    const pausedMs = this.#pausedMs - this.#reportedMs;
    this.#reportedMs = this.#pausedMs;
    return pausedMs;
  }
}
