/**
 * What many small pieces of work may take together in one turn of the event loop. Each is short, but Node hands over all that is ready before anything else
 * runs: a hundred sockets with requests for lists, or all reads that one round has released.
 */
import type { Clock } from "./clock.ts";

const TURN_MS = 4;

export class TurnBudget {
  readonly #clock: Clock;
  #spentMs: number;
  /** Pieces for later turns, in order. */
  #waiting: (() => void)[];
  #isTurnNoted: boolean;

  constructor(clock: Clock) {
    this.#clock = clock;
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
    return this.#spentMs >= TURN_MS || this.#waiting.length > 0;
  }

  /** Does a piece in a later turn, behind those that wait already. */
  wait(piece: () => void): void {
    this.#waiting.push(piece);
    this.#noteTurn();
  }

  #noteTurn(): void {
    if (this.#isTurnNoted) return;
    this.#isTurnNoted = true;
    this.#clock.nextTurn(this.#begin);
  }

  readonly #begin = (): void => {
    this.#isTurnNoted = false;
    this.#spentMs = 0;
    const waiting = this.#waiting;
    let done = 0;
    while (done < waiting.length && this.#spentMs < TURN_MS) waiting[done++]!();
    this.#waiting = waiting.slice(done);
    if (this.#waiting.length > 0) this.#noteTurn();
  };
}
