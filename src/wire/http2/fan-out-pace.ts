/**
 * Holds back repeated watch events while a client is overloaded. An event is *repeated* if its stream has already
 * carried it for another watcher. Such events are cheap to send and costly to receive, and flow control does not help:
 * a Go client reads every message off its stream immediately, and queues gigabytes. The only sign of its overload is
 * that PING acknowledgements arrive late.
 *
 * A PING is late after twice the shortest round-trip time. The pacer does not count bytes, and never holds events back:
 * - on a stream without repeated events;
 * - for a client whose last two PINGs were not late, even if it is distant, always responds slowly, or never responds;
 * - until {@link REPEATS_PER_PING} repeated events have followed the outstanding PING;
 * - once the outstanding PING is {@link HOLD_MS_MAX} late.
 *
 * DIVERGES: etcd sends as much as the flow-control windows allow (ADR 0039).
 */
import type { Clock, Timer } from "../../base/io/clock.ts";

/** The number of repeated events between two PINGs. A Go client needs a few milliseconds to process them. */
export const REPEATS_PER_PING = 4096;
export const HOLD_MS_MAX = 1000;
/**
 * Added to the time after which a PING counts as late, because a short round-trip time can more than double through
 * jitter alone.
 */
const SLACK_MS = 2;

interface OpenPing {
  readonly sentMs: number;
  isLate: boolean;
  timer: Timer | undefined;
}

/** Shared by all streams of one connection. At most one PING is outstanding. */
export class FanOutPace {
  readonly #clock: Clock;
  readonly #sendPing: () => void;
  /** The shortest round-trip time seen. Infinite until a PING was acknowledged. */
  #shortestMs = Number.POSITIVE_INFINITY;
  #ping: OpenPing | undefined;
  #isOverloaded = false;
  /** Repeated events sent since the last PING. */
  #repeats = 0;
  #held: (() => void)[] = [];

  /** Sends the first PING, which measures the round-trip time before events make the client busy. */
  constructor(clock: Clock, sendPing: () => void) {
    this.#clock = clock;
    this.#sendPing = sendPing;
    this.#startPing();
  }

  /**
   * Counts `repeats` (at least one) repeated events that a stream sends. Returns false if the stream must wait until
   * `resume` is called.
   */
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

  /** Forgets the outstanding PING and cancels its timer. */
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
    // The server itself may be the busy side. Wait one more turn, which reads an acknowledgement that has already
    // arrived.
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
