/**
 * A time budget that many small tasks share within one turn. Each task is short, but Node runs all that are ready
 * before anything else: for example, range requests from a hundred sockets, or all the reads that one ReadIndex round
 * releases.
 */
import type { Clock } from "./clock.ts";

const TURN_MS_MAX = 4;
/**
 * The budget is this fraction of the time that other work took since the previous turn's tasks, within fixed bounds.
 */
const BUSY_SHARE = 1 / 2;

export class TurnBudget {
  readonly #clock: Clock;
  readonly #turnMsMin: number;
  #turnMs: number = TURN_MS_MAX;
  /** The time at which the previous turn's tasks finished. */
  #endedMs = Number.NEGATIVE_INFINITY;
  #spentMs = 0;
  /** The tasks deferred to later turns, in order. */
  #waiting: (() => void)[] = [];
  #isNextTurnScheduled = false;

  /** `turnMsMin` is the lowest budget, which applies in turns with little other work. */
  constructor(clock: Clock, turnMsMin: number = TURN_MS_MAX) {
    this.#clock = clock;
    this.#turnMsMin = turnMsMin;
  }

  /** Charges a task's duration to the current turn's budget. */
  spend(ms: number): void {
    this.#spentMs += ms;
    this.#scheduleNextTurn();
  }

  /**
   * True if the next task must be deferred with {@link wait}: the budget is used up, or other tasks are already
   * waiting.
   */
  get isSpent(): boolean {
    return this.#spentMs >= this.#turnMs || this.#waiting.length > 0;
  }

  /** Queues a task for a later turn, after those already waiting. */
  wait(task: () => void): void {
    this.#waiting.push(task);
    this.#scheduleNextTurn();
  }

  /** Runs a task now if the budget allows, or else in a later turn, and charges its duration to the budget. */
  run(task: () => void): void {
    const timed = (): void => {
      const startedMs = this.#clock.now();
      task();
      this.spend(this.#clock.now() - startedMs);
    };
    if (this.isSpent) this.wait(timed);
    else timed();
  }

  #scheduleNextTurn(): void {
    if (this.#isNextTurnScheduled) return;
    this.#isNextTurnScheduled = true;
    this.#clock.nextTurn(this.#startTurn);
  }

  readonly #startTurn = (): void => {
    this.#isNextTurnScheduled = false;
    this.#spentMs = 0;
    const shareMs = (this.#clock.now() - this.#endedMs) * BUSY_SHARE;
    this.#turnMs = Math.min(TURN_MS_MAX, Math.max(this.#turnMsMin, shareMs));
    const waiting = this.#waiting;
    let done = 0;
    while (done < waiting.length && this.#spentMs < this.#turnMs) waiting[done++]!();
    this.#endedMs = this.#clock.now();
    this.#waiting = waiting.slice(done);
    if (this.#waiting.length > 0) this.#scheduleNextTurn();
  };
}
