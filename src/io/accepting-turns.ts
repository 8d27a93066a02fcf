/**
 * Makes room for many clients that connect to a busy process at once, as after the loss of another member. Node accepts
 * one connection in each turn of its loop, however many wait: with turns of 20 ms, the last of a thousand would be
 * served after 20 s.
 *
 * So after a long turn, and for as long as each turn brings a connection, work for the end of a turn is put off for as
 * long as it took, up to 8 ms. It keeps its order. Timers, and what is done as soon as a socket is read, are not put
 * off.
 */
import { type Clock, withTurns } from "./clock.ts";

/** Longer than a slice of long work together with a new connection's first request. */
const LONG_TURN_MS = 3;
const PAUSE_MS_MAX = 8;

export class AcceptingTurns {
  /** For all work that is to make room. */
  readonly clock: Clock;
  readonly #loop: Clock;
  #isWatching: boolean;
  #hasAccepted: boolean;
  /** Undefined: nothing is put off. */
  #putOff: (() => void)[] | undefined;

  constructor(loop: Clock) {
    this.#loop = loop;
    this.#isWatching = false;
    this.#hasAccepted = false;
    this.#putOff = undefined;
    this.clock = withTurns(loop, (callback) => {
      if (this.#putOff === undefined) loop.nextTurn(callback);
      else this.#putOff.push(callback);
    });
  }

  /** This turn has brought a connection. */
  accepted(): void {
    this.#hasAccepted = true;
    if (this.#isWatching) return;
    this.#isWatching = true;
    // A single connection delays nothing.
    this.#afterAcceptingTurn(() => this.#work());
  }

  #work(): void {
    const beganMs = this.#loop.now();
    this.#release();
    this.#afterAcceptingTurn(() => {
      const nowMs = this.#loop.now();
      const turnMs = nowMs - beganMs;
      if (turnMs < LONG_TURN_MS) {
        this.#stopPuttingOff();
        this.#work();
      } else {
        this.#putOff ??= [];
        this.#pauseUntil(nowMs + Math.min(turnMs, PAUSE_MS_MAX));
      }
    });
  }

  #pauseUntil(endMs: number): void {
    if (this.#loop.now() >= endMs) this.#work();
    else this.#afterAcceptingTurn(() => this.#pauseUntil(endMs));
  }

  /** Goes on at the end of the coming turn, unless no connection has come by then. */
  #afterAcceptingTurn(goOn: () => void): void {
    this.#loop.nextTurn(() => {
      this.#isWatching = this.#hasAccepted;
      this.#hasAccepted = false;
      if (this.#isWatching) goOn();
      else this.#stopPuttingOff();
    });
  }

  #stopPuttingOff(): void {
    this.#release();
    this.#putOff = undefined;
  }

  #release(): void {
    for (const callback of this.#putOff?.splice(0) ?? []) this.#loop.nextTurn(callback);
  }
}
