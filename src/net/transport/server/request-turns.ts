/**
 * Requests whose work is out of proportion to the read that completes them. Nine bytes end a call that has gathered
 * megabytes, 2 KB of gzip stand for 2 MB, and 13 bytes ask for a page of metrics: a hundred nested transactions that
 * ended in one read would hold the loop for a minute.
 *
 * They are handled at once until they have taken some milliseconds together. The next ones wait for a later turn, in
 * which connections alternate. Unlike the pieces of `io/turn-budget.ts`, which wait in one line, they can be withdrawn,
 * and a long one is followed by a rest.
 */
import { FairQueue } from "../../../base/collections/fair-queue.ts";
import type { Clock, Timer } from "../../../io/clock.ts";

const TURN_MS_MAX = 4;
/** After so long a hold, all other work gets as much time. One turn would not do: a write takes several. */
const LONG_HOLD_MS = 50;
/** The process may have been stopped meanwhile. */
const REST_MS_MAX = 1000;

/** For all connections of a transport. */
export class RequestTurns {
  readonly #clock: Clock;
  readonly #waiting: FairQueue<() => void>;
  /** Since the last pause. */
  #spentMs: number;
  /** A request is being handled, or there is a pause. */
  #isTaken: boolean;
  #rest: Timer | undefined;
  #isStopped: boolean;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#waiting = new FairQueue();
    this.#spentMs = 0;
    this.#isTaken = false;
    this.#rest = undefined;
    this.#isStopped = false;
  }

  /** Calls `handle`, which must not throw, at once or in a later turn. If later, the returned function withdraws it. */
  run(remoteAddress: string, handle: () => void): (() => void) | undefined {
    if (!this.#isTaken) {
      this.#serve(handle);
      return undefined;
    }
    // A stream keeps the returned function, which must not keep the message.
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
   * Nothing is handled any more. Calls withdraw their requests only when the socket has closed, which is after the next
   * turn.
   */
  stop(): void {
    this.#isStopped = true;
    this.#rest?.cancel();
  }

  #serve(first: (() => void) | undefined): void {
    this.#isTaken = true;
    const begunMs = this.#clock.now() - this.#spentMs;
    for (let handle = first; handle !== undefined && !this.#isStopped; handle = this.#waiting.shift()) {
      handle();
      this.#spentMs = this.#clock.now() - begunMs;
      if (this.#spentMs >= TURN_MS_MAX) {
        this.#pause();
        return;
      }
    }
    this.#isTaken = false;
  }

  #pause(): void {
    const goOn = (): void => this.#serve(this.#waiting.shift());
    if (this.#spentMs < LONG_HOLD_MS) this.#clock.nextTurn(goOn);
    else this.#rest = this.#clock.setTimer(Math.min(this.#spentMs, REST_MS_MAX), goOn);
    this.#spentMs = 0;
  }
}
