/**
 * Keepalive of HTTP/2 connections as grpc-go has it (internal/transport http2_server and http2_client): pings to a
 * silent peer, and on the server the policing of pings from clients.
 */
import type { Clock, Timer } from "../../../io/clock.ts";

export interface KeepaliveOptions {
  /** A peer that was silent for this long is pinged; 0 turns pings off. */
  readonly intervalMs: number;
  /** After a ping: without any byte for this long the connection is dead. 0 stands for the default, as in grpc-go. */
  readonly timeoutMs: number;
  /** Clients that ping more often get strikes. */
  readonly minTimeMs: number;
  /** Accept pings at that rate without active calls too. */
  readonly permitWithoutStream: boolean;
}

/**
 * etcd's defaults: --grpc-keepalive-interval 2h, -timeout 20s, -min-time 5s. DIVERGES: etcd permits no pings without
 * calls.
 */
export const DEFAULT_KEEPALIVE: KeepaliveOptions = {
  intervalMs: 7_200_000,
  timeoutMs: 20_000,
  minTimeMs: 5000,
  permitWithoutStream: true,
};

/**
 * What an interval given to a client comes to: grpc-go raises short ones to ten seconds, and etcd allows a ping every
 * five.
 */
export function clientIntervalMs(givenMs: number): number {
  return givenMs > 0 ? Math.max(10_000, givenMs) : 0;
}

/** Likewise for a server, whose pings are a second apart at least. */
export function serverIntervalMs(givenMs: number): number {
  return givenMs > 0 ? Math.max(1000, givenMs) : 0;
}

/** What the pinger needs of its connection. */
export interface KeepaliveTarget {
  /** Set whenever bytes arrived; the pinger clears it. */
  sawBytes: boolean;
  sendKeepalivePing(): void;
  onKeepaliveTimeout(): void;
  /** False to put pings off: a client without calls, a connection that is ending. */
  wantsKeepalive(): boolean;
}

/**
 * Looks per interval: whether bytes came is a flag, which costs the reader nothing, so silence is known to a quarter of
 * the interval only (grpc-go takes the time of each read). Never less than the interval: servers end connections that
 * ping too often.
 */
const LOOKS = 4;

/** Pings a silent peer and reports a dead one. */
export class Pinger {
  readonly #clock: Clock;
  readonly #target: KeepaliveTarget;
  readonly #intervalMs: number;
  readonly #timeoutMs: number;
  readonly #tick: () => void;
  /** In a row, without a byte; from number {@link LOOKS} on a ping is due. */
  #silentLooks: number;
  /** Of the time to answer a ping; undefined while none is under way. */
  #leftMs: number | undefined;
  #timer: Timer | undefined;

  constructor(clock: Clock, target: KeepaliveTarget, { intervalMs, timeoutMs }: KeepaliveOptions) {
    this.#clock = clock;
    this.#target = target;
    this.#intervalMs = intervalMs;
    this.#timeoutMs = timeoutMs > 0 ? timeoutMs : DEFAULT_KEEPALIVE.timeoutMs;
    this.#silentLooks = 0;
    this.#leftMs = undefined;
    this.#timer = undefined;
    this.#tick = () => this.#onTick();
    if (intervalMs > 0) this.#arm(intervalMs / LOOKS);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** A call has begun: a ping that was put off goes with it. The call may well be given up before the next look. */
  onCall(): void {
    if (this.#silentLooks < LOOKS || this.#leftMs !== undefined || this.#target.sawBytes) return;
    this.stop();
    this.#ping();
  }

  #arm(delayMs: number): void {
    this.#timer = this.#clock.setTimer(delayMs, this.#tick);
  }

  #onTick(): void {
    const target = this.#target;
    if (target.sawBytes) {
      target.sawBytes = false;
      this.#silentLooks = 0;
      this.#leftMs = undefined;
      this.#arm(this.#intervalMs / LOOKS);
    } else if (this.#leftMs !== undefined) this.#awaitAnswer(this.#leftMs);
    else if (++this.#silentLooks >= LOOKS && target.wantsKeepalive()) this.#ping();
    else this.#arm(this.#intervalMs / LOOKS);
  }

  #ping(): void {
    this.#target.sendKeepalivePing();
    this.#awaitAnswer(this.#timeoutMs);
  }

  #awaitAnswer(leftMs: number): void {
    if (leftMs === 0) {
      this.#timer = undefined;
      this.#target.onKeepaliveTimeout();
      return;
    }
    // An answer comes soon, and silence may begin behind it. Twice at least: after a loop that was held up, timers run
    // before sockets are read.
    const delayMs = Math.min(this.#intervalMs / LOOKS, this.#timeoutMs / 2, leftMs);
    this.#leftMs = leftMs - delayMs;
    this.#arm(delayMs);
  }
}

/** Strikes allowed: the ping after the second one ends the connection. */
const STRIKES_MAX = 2;
/** Least distance of pings on a connection without calls. */
const IDLE_PING_DISTANCE_MS = 7_200_000;
/** Pings that are sent exactly as far apart as required do not arrive so. */
const JITTER_SHARE = 0.1;

/** Judges the pings of one client. */
export class PingPolice {
  readonly #options: KeepaliveOptions;
  #lastPingMs: number;
  #strikes: number;

  constructor(options: KeepaliveOptions) {
    this.#options = options;
    this.#lastPingMs = Number.NEGATIVE_INFINITY;
    this.#strikes = 0;
  }

  /** `wroteFrames`: HEADERS or DATA went to the client since its last ping, which excuses this one. False: too many. */
  allows(nowMs: number, activeStreams: number, wroteFrames: boolean): boolean {
    const sinceMs = nowMs - this.#lastPingMs;
    this.#lastPingMs = nowMs;
    if (wroteFrames) {
      this.#strikes = 0;
      return true;
    }
    const idle = activeStreams === 0 && !this.#options.permitWithoutStream;
    const requiredMs = idle ? IDLE_PING_DISTANCE_MS : this.#options.minTimeMs * (1 - JITTER_SHARE);
    // DIVERGES: grpc-go keeps the strikes of a quiet connection for ever, so that three delayed pings end it.
    this.#strikes = sinceMs < requiredMs ? this.#strikes + 1 : 0;
    return this.#strikes <= STRIKES_MAX;
  }
}
