/**
 * One lease: its time to live, when it ends, and the keys that end with it. Changed by the lessor and its checkpoints
 * only.
 */
import { DueTimer } from "./due-heap.ts";
import type { LeaseKeys } from "./lease-keys.ts";

/** How a wait for the end of an expired lease came out. */
export type RevocationOutcome = "revoked" | "demoted";

/** Waits for an expired lease to be revoked (a keepalive that came too late). Called once. */
export interface RevocationWaiter {
  settled(outcome: RevocationOutcome): void;
}

/**
 * What all leases of a member have in common, so that none has to be touched when this member becomes the primary or
 * stops being it: 200,000 leases would block the event loop for a tenth of a second.
 */
export class PrimaryTerm {
  /** Grows with each change. */
  number: number = 0;
  /**
   * Every lease has its whole time from then on, unless it got another end in this term. Forever on a member that is
   * not the primary.
   */
  fromMs: number = Number.POSITIVE_INFINITY;

  begin(fromMs: number): void {
    this.number++;
    this.fromMs = fromMs;
  }
}

export class Lease {
  readonly #term: PrimaryTerm;
  /** Signed 64-bit, never 0. */
  readonly id: bigint;
  /** As granted. */
  readonly ttlSeconds: number;
  /** Last checkpoint; 0: none, the whole time to live counts. */
  remainingTtlSeconds: number;
  /** How many checkpoints this member has proposed, and how many of them came before a clearing that is applied. */
  proposedCheckpoints: number;
  clearedCheckpoints: number;
  /** Number of the primary term in which `#expiryMs` was set. */
  #expiryTerm: number;
  #expiryMs: number;
  readonly expiryTimer: DueTimer<Lease>;
  checkpointTimer: DueTimer<Lease> | undefined;
  /** Undefined until the first. */
  keys: LeaseKeys | undefined;
  waiters: Set<RevocationWaiter> | undefined;

  constructor(term: PrimaryTerm, id: bigint, ttlSeconds: number, remainingTtlSeconds: number) {
    this.#term = term;
    this.id = id;
    this.ttlSeconds = ttlSeconds;
    this.remainingTtlSeconds = remainingTtlSeconds;
    this.proposedCheckpoints = 0;
    this.clearedCheckpoints = 0;
    this.#expiryTerm = -1;
    this.#expiryMs = 0;
    this.expiryTimer = new DueTimer<Lease>(this);
    this.checkpointTimer = undefined;
    this.keys = undefined;
    this.waiters = undefined;
  }

  get expiryMs(): number {
    const { number, fromMs } = this.#term;
    return this.#expiryTerm === number ? this.#expiryMs : fromMs + this.effectiveTtlSeconds * 1000;
  }

  set expiryMs(expiryMs: number) {
    this.#expiryTerm = this.#term.number;
    this.#expiryMs = expiryMs;
  }

  /** A checkpoint counts, or may be on its way through the log. */
  get hasCheckpoint(): boolean {
    return this.remainingTtlSeconds > 0 || this.proposedCheckpoints > this.clearedCheckpoints;
  }

  /** The checkpointed rest, or the whole time to live. */
  get effectiveTtlSeconds(): number {
    return this.remainingTtlSeconds > 0 ? this.remainingTtlSeconds : this.ttlSeconds;
  }

  expired(nowMs: number): boolean {
    return this.expiryMs <= nowMs;
  }

  /** Whole seconds left, cut towards zero as Go's int64() does; negative when expiry is more than a second ago. */
  remainingSeconds(nowMs: number): number {
    // Plus zero: no negative zero.
    return Math.trunc((this.expiryMs - nowMs) / 1000) + 0;
  }
}
