/**
 * The time by which leases expire: a monotonic clock without the pauses of the process, such as SIGSTOP or the
 * migration of its VM. Renewals wait in the sockets meanwhile, so their leases must not run out.
 * DIVERGES: etcd counts all time (ADR 0031).
 *
 * A running member reads it at least every {@link LEASE_TICK_MS}. A gap of over two ticks is a pause, and counts as one
 * tick. So leases still expire on a member that stalls again and again, only later.
 */

/** How often the leader looks for expired leases. */
export const LEASE_TICK_MS = 500;
const GAP_MS_MAX = 2 * LEASE_TICK_MS;

export class LeaseClock {
  /** Undefined before the first reading. */
  #lastMs: number | undefined = undefined;
  #pausedMs = 0;
  #reportedMs = 0;

  /** The lease time at this time of the monotonic clock. */
  at(nowMs: number): number {
    const gapMs = nowMs - (this.#lastMs ?? nowMs);
    if (gapMs > GAP_MS_MAX) this.#pausedMs += gapMs - LEASE_TICK_MS;
    this.#lastMs = nowMs;
    return nowMs - this.#pausedMs;
  }

  /** The time that was left out since the last call. */
  takePausedMs(): number {
    const pausedMs = this.#pausedMs - this.#reportedMs;
    this.#reportedMs = this.#pausedMs;
    return pausedMs;
  }
}
