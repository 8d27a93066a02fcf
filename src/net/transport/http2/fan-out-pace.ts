/**
 * Holds back repeated watch events while a client is overloaded. An event is repeated if its stream has already carried
 * it for another watcher. That is cheap to send and costly to receive, and flow control does not help: a Go client
 * takes every message off its stream at once, and queues gigabytes. Its overload shows only in late PING responses.
 *
 * A PING is late after twice the shortest round trip. The pace counts no bytes, and never holds:
 * - a stream without repeated events;
 * - a client whose last two PINGs were not late, however distant it is, also if it always responds slowly or never;
 * - before {@link REPEATS_PER_PING} have followed the open PING, or once that is {@link HOLD_MS_MAX} late.
 *
 * DIVERGES: etcd sends as much as the windows take (ADR 0039).
 */
import type { Clock, Timer } from "../../../io/clock.ts";

/** A few milliseconds of a Go client's work. */
export const REPEATS_PER_PING = 4096;
export const HOLD_MS_MAX = 1000;
/** For a short round trip, which varies by more than its own length. */
const SLACK_MS = 2;

interface OpenPing {
  readonly sentMs: number;
  isLate: boolean;
  timer: Timer | undefined;
}

/** For all streams of one connection. One PING is open at a time. */
export class FanOutPace {
  readonly #clock: Clock;
  readonly #sendPing: () => void;
  /** Infinite until a PING was acknowledged. */
  #shortestMs: number;
  #ping: OpenPing | undefined;
  #isOverloaded: boolean;
  /** Since the last PING was sent. */
  #repeats: number;
  #held: (() => void)[];

  /** Sends the first PING, which measures the path before events make the client busy. */
  constructor(clock: Clock, sendPing: () => void) {
    this.#clock = clock;
    this.#sendPing = sendPing;
    this.#shortestMs = Number.POSITIVE_INFINITY;
    this.#ping = undefined;
    this.#isOverloaded = false;
    this.#repeats = 0;
    this.#held = [];
    this.#startPing();
  }

  /** A stream sends so many repeated events, at least one. False: it is to wait until `resume` is called. */
  count(repeats: number, resume: () => void): boolean {
    this.#repeats += repeats;
    if (this.#repeats < REPEATS_PER_PING) return true;
    if (this.#ping === undefined) this.#startPing();
    else if (this.#isOverloaded) {
      this.#held.push(resume);
      return false;
    }
    return true;
  }

  onPingAck(): void {
    const ping = this.#ping;
    if (ping === undefined) return;
    this.#shortestMs = Math.min(this.#shortestMs, this.#clock.now() - ping.sentMs);
    this.#isOverloaded = ping.isLate;
    this.stop();
    this.#resumeAll();
  }

  /** Forgets the open PING. */
  stop(): void {
    this.#ping?.timer?.cancel();
    this.#ping = undefined;
  }

  #startPing(): void {
    const clock = this.#clock;
    const ping: OpenPing = { sentMs: clock.now(), isLate: false, timer: undefined };
    this.#ping = ping;
    this.#repeats = 0;
    this.#sendPing();
    if (this.#shortestMs === Number.POSITIVE_INFINITY) return;
    // The server may be the busy side: the turn after the timer reads an acknowledgement that has arrived.
    ping.timer = clock.setTimer(2 * this.#shortestMs + SLACK_MS, () => clock.nextTurn(() => this.#markLate(ping)));
  }

  #markLate(ping: OpenPing): void {
    if (this.#ping !== ping) return;
    ping.isLate = true;
    this.#isOverloaded = true;
    ping.timer = this.#clock.setTimer(HOLD_MS_MAX, () => {
      this.#isOverloaded = false;
      this.#resumeAll();
    });
  }

  #resumeAll(): void {
    for (const resume of this.#held.splice(0)) resume();
  }
}
