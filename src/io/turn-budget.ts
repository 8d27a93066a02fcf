/**
 * What many small pieces of work may take together in one turn of the event loop. Each is short, but Node hands over
 * all that is ready before anything else runs: a hundred sockets with requests for lists, or all reads that one round
 * has released.
 */
import type { Clock } from "./clock.ts";

const TURN_MS_MAX = 4;
/** Of what all other work took since the last turn's pieces. */
const BUSY_SHARE = 1 / 2;

export class TurnBudget {
  readonly #clock: Clock;
  readonly #turnMsMin: number;
  #turnMs: number;
  /** When the last turn's pieces were done. */
  #endedMs: number;
  #spentMs: number;
  /** Pieces for later turns, in order. */
  #waiting: (() => void)[];
  #isTurnNoted: boolean;

  /** With `turnMsMin`, the pieces get only so much of turns in which little else is done. */
  constructor(clock: Clock, turnMsMin: number = TURN_MS_MAX) {
    this.#clock = clock;
    this.#turnMsMin = turnMsMin;
    this.#turnMs = TURN_MS_MAX;
    this.#endedMs = Number.NEGATIVE_INFINITY;
    this.#spentMs = 0;
    this.#waiting = [];
    this.#isTurnNoted = false;
  }

  /** A piece took so long. */
  spend(ms: number): void {
    this.#spentMs += ms;
    this.#noteTurn();
  }

  /** The next piece is to be given to {@link wait}. */
  get isSpent(): boolean {
    return this.#spentMs >= this.#turnMs || this.#waiting.length > 0;
  }

  /** Does a piece in a later turn, behind those that wait already. */
  wait(piece: () => void): void {
    this.#waiting.push(piece);
    this.#noteTurn();
  }

  /** Does a piece at once or in a later turn, and spends what it takes. */
  run(piece: () => void): void {
    const timed = (): void => {
      const begunMs = this.#clock.now();
      piece();
      this.spend(this.#clock.now() - begunMs);
    };
    if (this.isSpent) this.wait(timed);
    else timed();
  }

  #noteTurn(): void {
    if (this.#isTurnNoted) return;
    this.#isTurnNoted = true;
    this.#clock.nextTurn(this.#begin);
  }

  readonly #begin = (): void => {
    this.#isTurnNoted = false;
    this.#spentMs = 0;
    const shareMs = (this.#clock.now() - this.#endedMs) * BUSY_SHARE;
    this.#turnMs = Math.min(TURN_MS_MAX, Math.max(this.#turnMsMin, shareMs));
    const waiting = this.#waiting;
    let done = 0;
    while (done < waiting.length && this.#spentMs < this.#turnMs) waiting[done++]!();
    this.#endedMs = this.#clock.now();
    this.#waiting = waiting.slice(done);
    if (this.#waiting.length > 0) this.#noteTurn();
  };
}
