/**
 * The budget of `core/follow/source-budget.ts` over time. Work is on record before it begins, so a crash forgives none.
 */
import { LateAttempts, type Transfer } from "../../../base/transfer-speed.ts";
import {
  afterTransfer,
  type Budget,
  charged,
  type READS_ALLOWED,
  repaid,
  snapshotTimeoutMs,
  type Work,
  waitMs,
  withSnapshotClosed,
} from "../../../core/follow/source-budget.ts";
import type { Clock } from "../../../io/clock.ts";

export class BudgetKeeper {
  /** During a promotion: work is charged, but does not wait. */
  isSuspended = false;
  readonly #clock: Clock;
  /** The wall clock may jump, so it is read only once. */
  readonly #epochMs: number;
  readonly #save: (budget: Budget) => Promise<void>;
  readonly #attempts = new LateAttempts();
  #budget: Budget;

  constructor(clock: Clock, recorded: Budget, save: (budget: Budget) => Promise<void>) {
    this.#clock = clock;
    this.#epochMs = clock.wallNow() - clock.now();
    this.#save = save;
    this.#budget = withSnapshotClosed(recorded, this.#nowMs);
  }

  get #nowMs(): number {
    return Math.round(this.#epochMs + this.#clock.now());
  }

  waitMs(work: Work, databaseBytes: number, urgency: keyof typeof READS_ALLOWED): number {
    this.#budget = repaid(this.#budget, { nowMs: this.#nowMs, databaseBytes });
    return this.isSuspended ? 0 : waitMs(this.#budget, work, databaseBytes, urgency);
  }

  snapshotTimeoutMs(databaseBytes: number): number {
    return snapshotTimeoutMs(databaseBytes, this.#budget.slowness);
  }

  /** Rejects with FileError, and then the work must not begin. */
  async charge(work: Work, databaseBytes: number): Promise<void> {
    const before = repaid(this.#budget, { nowMs: this.#nowMs, databaseBytes });
    this.#budget = charged(before, work, databaseBytes);
    await this.#save(this.#budget).catch((error: unknown) => {
      this.#budget = before;
      throw error;
    });
  }

  /** Never rejects: if this is not recorded, the snapshot only counts for longer. */
  endSnapshot(transfer: Transfer, end: Parameters<typeof afterTransfer>[2]): Promise<void> {
    this.#budget = afterTransfer(withSnapshotClosed(this.#budget, this.#nowMs), transfer, end, this.#attempts);
    return this.#save(this.#budget).catch(() => undefined);
  }
}
