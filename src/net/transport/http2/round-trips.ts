/**
 * Whether a peer keeps up, asked by PING (RFC 9113 section 6.7). Windows do not tell: a client of Go reads whatever comes and puts it by, and how busy it
 * is shows only in how long its acknowledgement takes. One PING at a time is under way, for all who ask.
 */
import type { Clock } from "../../../io/clock.ts";

/** Also the window that a stream of HTTP/2 has when nobody says otherwise. */
export const FLIGHT_BYTES_MIN = 65_536;
const FLIGHT_BYTES_MAX = 4 << 20;
/** So long may a busy client on the same machine take: it is near, and more under way would only make it slower. */
const NEAR_MS = 15;
/** A PING tells nothing of what was sent behind it, so a sender over a long way reaches half of that: 13 MB/s. */
const BYTES_PER_MS = FLIGHT_BYTES_MIN / 2.5;
/** An acknowledgement that comes at once is read after up to so many ends of a turn. */
const PROMPT_TURNS = 2;
/** More than the events of the writes that a server applies in that time, twice. */
const BYTES_PER_BUSY_MS = 2 * FLIGHT_BYTES_MIN;

export interface RoundTripWaiter {
  /** The peer has acknowledged a PING that was sent after the asking. */
  onRoundTrip(): void;
}

export class RoundTrips {
  readonly #clock: Clock;
  readonly #sendPing: () => void;
  #asked: RoundTripWaiter[];
  #next: RoundTripWaiter[];
  #startedMs: number;
  /** Of all so far; 0 before the first. */
  #shortestMs: number;
  /** Of the PING under way: whether its acknowledgement could have been read by now. */
  #trip: { isLate: boolean };
  /** The last round trip, if it only took as long as this server's turns; otherwise 0. */
  #busyMs: number;

  constructor(clock: Clock, sendPing: () => void) {
    this.#clock = clock;
    this.#sendPing = sendPing;
    this.#asked = [];
    this.#next = [];
    this.#startedMs = 0;
    this.#shortestMs = 0;
    this.#trip = { isLate: false };
    this.#busyMs = 0;
  }

  /** Bytes that a sender may be ahead of its reader, 64 KiB to 4 MiB: more over longer ways, and while its own turns are long. */
  get flightBytesMax(): number {
    const bytes = Math.max(BYTES_PER_MS * (this.#shortestMs - NEAR_MS), BYTES_PER_BUSY_MS * this.#busyMs);
    return Math.max(FLIGHT_BYTES_MIN, Math.min(FLIGHT_BYTES_MAX, bytes));
  }

  ask(waiter: RoundTripWaiter): void {
    this.#next.push(waiter);
    if (this.#asked.length === 0) this.#start();
  }

  #start(): void {
    this.#asked = this.#next;
    this.#next = [];
    this.#startedMs = this.#clock.now();
    this.#trip = { isLate: false };
    this.#countTurns(this.#trip, PROMPT_TURNS);
    this.#sendPing();
  }

  #countTurns(trip: { isLate: boolean }, left: number): void {
    this.#clock.nextTurn(() => {
      if (left === 0) trip.isLate = true;
      else this.#countTurns(trip, left - 1);
    });
  }

  /**
   * The PING came back. `settingsMs` is how long the peer took to acknowledge SETTINGS, before it got any work; infinite if it has not. PINGs only
   * follow work, so by them alone a busy peer would seem far away, get more, and stay busy.
   */
  end(settingsMs: number): void {
    const asked = this.#asked;
    if (asked.length === 0) return;
    const tookMs = this.#clock.now() - this.#startedMs;
    this.#shortestMs = Math.min(this.#shortestMs === 0 ? settingsMs : this.#shortestMs, tookMs);
    this.#busyMs = this.#trip.isLate ? 0 : tookMs;
    this.#asked = [];
    if (this.#next.length > 0) this.#start();
    for (const waiter of asked) waiter.onRoundTrip();
  }
}
