/**
 * Schedules requests that cause far more work than the size of the socket read that completes them suggests. A
 * nine-byte frame can complete a request of megabytes, 2 KB of gzip can expand to 2 MB, and 13 bytes can request the
 * metrics page. A hundred nested transactions completed by one read would block the event loop for a minute.
 *
 * Such requests run immediately until together they have taken a few milliseconds. Further requests wait for a later
 * turn, and connections are served round-robin. Unlike the work in the single queue of `turn-budget.ts`, a waiting
 * request can be cancelled, and a long request is followed by a pause.
 */
import { FairQueue } from "../../base/collections/fair-queue.ts";
import type { Clock, Timer } from "../../base/io/clock.ts";

const TURN_MS_MAX = 4;
/**
 * After requests have blocked the event loop for this long, pause for an equal time to let other work run. One turn
 * would not be enough, because an etcd write needs several turns to complete.
 */
const LONG_HOLD_MS = 50;
/** Caps the pause, because the measured time may include a suspension of the process. */
const PAUSE_MS_MAX = 1000;

/** Shared by all connections of a transport. */
export class RequestTurns {
  readonly #clock: Clock;
  readonly #waiting = new FairQueue<() => void>();
  /** Time spent on requests since the last pause. */
  #spentMs = 0;
  /** True while a request is being handled, and during a pause. */
  #isBusy = false;
  #pauseTimer: Timer | undefined;
  #isStopped = false;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /**
   * Calls `handle`, which must not throw, immediately or in a later turn. In the second case, returns a function that
   * cancels the request.
   */
  run(remoteAddress: string, handle: () => void): (() => void) | undefined {
    if (!this.#isBusy) {
      this.#serve(handle);
      return undefined;
    }
    // A stream retains the returned function, so drop the reference to `handle` and its message once it has run.
    let due: (() => void) | undefined = handle;
    const take = (): void => {
      const taken = due!;
      due = undefined;
      taken();
    };
    this.#waiting.add(remoteAddress, take);
    return () => this.#waiting.delete(remoteAddress, take);
  }

  /**
   * Stops handling requests. Without this, waiting requests would still run in the next turn: calls cancel them only
   * when their socket has closed, which happens later.
   */
  stop(): void {
    this.#isStopped = true;
    this.#pauseTimer?.cancel();
  }

  #serve(first: (() => void) | undefined): void {
    this.#isBusy = true;
    const startMs = this.#clock.now() - this.#spentMs;
    for (let handle = first; handle !== undefined && !this.#isStopped; handle = this.#waiting.shift()) {
      handle();
      this.#spentMs = this.#clock.now() - startMs;
      if (this.#spentMs >= TURN_MS_MAX) {
        this.#pause();
        return;
      }
    }
    this.#isBusy = false;
  }

  #pause(): void {
    const resume = (): void => this.#serve(this.#waiting.shift());
    if (this.#spentMs < LONG_HOLD_MS) this.#clock.nextTurn(resume);
    else this.#pauseTimer = this.#clock.setTimer(Math.min(this.#spentMs, PAUSE_MS_MAX), resume);
    this.#spentMs = 0;
  }
}
