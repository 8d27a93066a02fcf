/** One lease: its TTL, its expiry time and its attached keys. Only the lessor and `LeaseCheckpoints` change it. */
import { DueTimer } from "./due-heap.ts";
import type { LeaseKeys } from "./lease-keys.ts";

/** The outcome of waiting for an expired lease to be revoked. */
export type RevocationOutcome = "revoked" | "demoted";

/** A callback for a keep-alive that arrived too late and waits for the expired lease to be revoked. Called once. */
export interface RevocationWaiter {
  settled(outcome: RevocationOutcome): void;
}

/**
 * A term is a period in which this member is, or is not, the primary. All leases share this object, so that none has to
 * be updated when the member is promoted to primary or demoted. Updating 200,000 leases would block the event loop for
 * a tenth of a second.
 */
export class PrimaryTerm {
  /** Incremented at each promotion and demotion. */
  number: number = 0;
  /**
   * The time from which every lease's TTL counts, unless its expiry was set during this term. Infinity on a member that
   * is not the primary.
   */
  fromMs: number = Number.POSITIVE_INFINITY;

  begin(fromMs: number): void {
    this.number++;
    this.fromMs = fromMs;
  }
}

export class Lease {
  readonly #term: PrimaryTerm;
  /** The lease ID: signed 64-bit, never 0. */
  readonly id: bigint;
  /** The TTL that the lease was granted with. */
  readonly ttlSeconds: number;
  /** The remaining TTL at the last checkpoint, or 0 if there is none and the full TTL applies. */
  remainingTtlSeconds: number;
  /** The number of checkpoints that this member has proposed for the lease. */
  proposedCheckpoints = 0;
  /** How many of the proposed checkpoints an applied `CheckpointClearing` has cancelled. */
  clearedCheckpoints = 0;
  /** The `PrimaryTerm.number` at the time when `#expiryMs` was set. */
  #expiryTerm = -1;
  #expiryMs = 0;
  readonly expiryTimer: DueTimer<Lease>;
  checkpointTimer: DueTimer<Lease> | undefined;
  /** The attached keys. Undefined until the first key is attached. */
  keys: LeaseKeys | undefined;
  waiters: Set<RevocationWaiter> | undefined;

  constructor(term: PrimaryTerm, id: bigint, ttlSeconds: number, remainingTtlSeconds: number) {
    this.#term = term;
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.remainingTtlSeconds = remainingTtlSeconds;
    this.expiryTimer = new DueTimer<Lease>(this);
  }

  get expiryMs(): number {
    const { number, fromMs } = this.#term;
    return this.#expiryTerm === number ? this.#expiryMs : fromMs + this.effectiveTtlSeconds * 1000;
  }

  set expiryMs(expiryMs: number) {
    this.#expiryTerm = this.#term.number;
    this.#expiryMs = expiryMs;
  }

  /** True if a checkpoint is in effect, or has been proposed and may still be applied. */
  get hasCheckpoint(): boolean {
    return this.remainingTtlSeconds > 0 || this.proposedCheckpoints > this.clearedCheckpoints;
  }

  /** The remaining TTL of the last checkpoint, or the full TTL if there is none. */
  get effectiveTtlSeconds(): number {
    return this.remainingTtlSeconds > 0 ? this.remainingTtlSeconds : this.ttlSeconds;
  }

  expired(nowMs: number): boolean {
    return this.expiryMs <= nowMs;
  }

  /**
   * Whole seconds left, truncated towards zero like Go's int64(). Negative if the lease expired more than a second ago.
   */
  remainingSeconds(nowMs: number): number {
    // Adding 0 turns -0 into 0.
    return Math.trunc((this.expiryMs - nowMs) / 1000) + 0;
  }
}
