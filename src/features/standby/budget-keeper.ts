/**
 * Maintains and persists a standby's read budget (`source-budget.ts`). Work is charged on disk before it starts, so a
 * crash cannot reset the limit.
 */

import type { Clock } from "../../base/io/clock.ts";
import { LateAttempts, type Transfer } from "../../base/transfer-speed.ts";
import type { Budget } from "../../recovery/rules/markers.ts";
import {
  afterTransfer,
  charged,
  type READS_ALLOWED,
  repaid,
  snapshotTimeoutMs,
  type Work,
  waitMs,
  withSnapshotClosed,
} from "./rules/source-budget.ts";

export class BudgetKeeper {
  /**
   * True while the standby is being promoted to a writable cluster. Work is then still charged, but never waits for the
   * budget.
   */
  isSuspended = false;
  readonly #clock: Clock;
  /** The wall-clock time at zero of the monotonic clock. The wall clock may jump, so it is read only once. */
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

  /** Charges work to the budget and saves the budget. If this rejects (with FileError), the work must not start. */
  async charge(work: Work, databaseBytes: number): Promise<void> {
    const before = repaid(this.#budget, { nowMs: this.#nowMs, databaseBytes });
    this.#budget = charged(before, work, databaseBytes);
    await this.#save(this.#budget).catch((error: unknown) => {
      this.#budget = before;
      throw error;
    });
  }

  /**
   * Records that a snapshot transfer has finished. Never rejects: if the save fails, the snapshot only counts against
   * the budget for longer.
   */
  endSnapshot(transfer: Transfer, end: Parameters<typeof afterTransfer>[2]): Promise<void> {
    this.#budget = afterTransfer(withSnapshotClosed(this.#budget, this.#nowMs), transfer, end, this.#attempts);
    return this.#save(this.#budget).catch(() => undefined);
  }
}
