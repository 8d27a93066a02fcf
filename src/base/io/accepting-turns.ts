/**
 * Speeds up accepting when many clients connect to a busy process at once, for example after another member fails. Node
 * accepts only one connection per turn, however many are waiting. With 20 ms turns, the last of a thousand clients
 * would wait 20 s.
 *
 * So after a long turn, and while every turn accepts a connection, `nextTurn` callbacks are deferred for as long as
 * that turn took, up to 8 ms. This makes the turns in between short. The callbacks keep their order. Timers and socket
 * read handlers are not deferred.
 */
import { type Clock, withTurns } from "./clock.ts";

/**
 * The duration from which a turn counts as long. It exceeds one time slice of a long job (`slices.ts`) plus a new
 * connection's first request.
 */
const LONG_TURN_MS = 3;
const PAUSE_MS_MAX = 8;

export class AcceptingTurns {
  /** A clock whose `nextTurn` callbacks may be deferred. All work that should yield to new connections uses it. */
  readonly clock: Clock;
  readonly #loop: Clock;
  #isWatching = false;
  #hasAccepted = false;
  /** The deferred callbacks. Undefined while callbacks are not being deferred. */
  #deferred: (() => void)[] | undefined;

  constructor(loop: Clock) {
    this.#loop = loop;
    this.clock = withTurns(loop, (callback) => {
      if (this.#deferred === undefined) loop.nextTurn(callback);
      else this.#deferred.push(callback);
    });
  }

  /** Reports that a connection was accepted in this turn. */
  accepted(): void {
    this.#hasAccepted = true;
    if (this.#isWatching) return;
    this.#isWatching = true;
    // Start measuring only if the next turn accepts a connection too, so that a single connection defers nothing.
    this.#afterAcceptingTurn(() => this.#work());
  }

  #work(): void {
    const startedMs = this.#loop.now();
    this.#release();
    this.#afterAcceptingTurn(() => {
      const nowMs = this.#loop.now();
      const turnMs = nowMs - startedMs;
      if (turnMs < LONG_TURN_MS) {
        this.#stopDeferring();
        this.#work();
      } else {
        this.#deferred ??= [];
        this.#pauseUntil(nowMs + Math.min(turnMs, PAUSE_MS_MAX));
      }
    });
  }

  #pauseUntil(endMs: number): void {
    if (this.#loop.now() >= endMs) this.#work();
    else this.#afterAcceptingTurn(() => this.#pauseUntil(endMs));
  }

  /** Calls the callback at the end of the next turn if a connection was accepted by then. Otherwise stops deferring. */
  #afterAcceptingTurn(callback: () => void): void {
    this.#loop.nextTurn(() => {
      this.#isWatching = this.#hasAccepted;
      this.#hasAccepted = false;
      if (this.#isWatching) callback();
      else this.#stopDeferring();
    });
  }

  #stopDeferring(): void {
    this.#release();
    this.#deferred = undefined;
  }

  #release(): void {
    for (const callback of this.#deferred?.splice(0) ?? []) this.#loop.nextTurn(callback);
  }
}
