/**
 * HTTP/2 keepalive as in grpc-go (internal/transport, http2_server and http2_client): pinging a silent peer and, on the
 * server, enforcing the policy for clients' pings.
 */
import type { Clock, Timer } from "../../base/io/clock.ts";

export interface KeepaliveOptions {
  /** A peer that was silent for this long is pinged; 0 turns pings off. */
  readonly intervalMs: number;
  /** The connection is dead if no byte arrives for this long after a ping. 0 selects the default, as in grpc-go. */
  readonly timeoutMs: number;
  /** The minimum time between a client's pings. Each ping that comes sooner counts as a strike. */
  readonly minTimeMs: number;
  /** Whether clients may also ping every `minTimeMs` while they have no active calls. */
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
 * A client's effective keepalive interval. As in grpc-go, a shorter interval is raised to ten seconds. That is safe,
 * because etcd allows a ping every five seconds.
 */
export function clientIntervalMs(givenMs: number): number {
  return givenMs > 0 ? Math.max(10_000, givenMs) : 0;
}

/** A server's effective keepalive interval, which is at least one second. */
export function serverIntervalMs(givenMs: number): number {
  return givenMs > 0 ? Math.max(1000, givenMs) : 0;
}

/** The connection that a `Pinger` monitors. */
export interface KeepaliveTarget {
  /** The connection sets this flag whenever bytes arrive, and the pinger clears it. */
  sawBytes: boolean;
  sendKeepalivePing(): void;
  onKeepaliveTimeout(): void;
  /** Returns false to postpone pings, as for a client without calls or a closing connection. */
  wantsKeepalive(): boolean;
}

/**
 * The number of checks per keepalive interval. grpc-go timestamps each read. Here a read only sets a flag, which costs
 * nothing, so the start of a silence is known only to within a quarter of the interval. A ping may therefore be late,
 * but it is never early, because servers close connections that ping too often.
 */
const CHECKS_PER_INTERVAL = 4;

/** Pings a silent peer and reports a dead one. */
export class Pinger {
  readonly #clock: Clock;
  readonly #target: KeepaliveTarget;
  readonly #intervalMs: number;
  readonly #timeoutMs: number;
  readonly #tick: () => void;
  /** Consecutive checks that saw no received bytes. A ping is due once this reaches {@link CHECKS_PER_INTERVAL}. */
  #silentChecks = 0;
  /** The time left for the peer to respond to a ping. Undefined while no ping is outstanding. */
  #leftMs: number | undefined;
  #timer: Timer | undefined;

  constructor(clock: Clock, target: KeepaliveTarget, { intervalMs, timeoutMs }: KeepaliveOptions) {
    this.#clock = clock;
    this.#target = target;
    this.#intervalMs = intervalMs;
    this.#timeoutMs = timeoutMs > 0 ? timeoutMs : DEFAULT_KEEPALIVE.timeoutMs;
    this.#tick = () => this.#onTick();
    if (intervalMs > 0) this.#arm(intervalMs / CHECKS_PER_INTERVAL);
  }

  stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
  }

  /** Called when a call starts. Sends a postponed ping now, because the call may be cancelled before the next check. */
  onCall(): void {
    if (this.#silentChecks < CHECKS_PER_INTERVAL || this.#leftMs !== undefined || this.#target.sawBytes) return;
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
      this.#silentChecks = 0;
      this.#leftMs = undefined;
      this.#arm(this.#intervalMs / CHECKS_PER_INTERVAL);
    } else if (this.#leftMs !== undefined) this.#awaitResponse(this.#leftMs);
    else if (++this.#silentChecks >= CHECKS_PER_INTERVAL && target.wantsKeepalive()) this.#ping();
    else this.#arm(this.#intervalMs / CHECKS_PER_INTERVAL);
  }

  #ping(): void {
    this.#target.sendKeepalivePing();
    this.#awaitResponse(this.#timeoutMs);
  }

  #awaitResponse(leftMs: number): void {
    if (leftMs === 0) {
      this.#timer = undefined;
      this.#target.onKeepaliveTimeout();
      return;
    }
    // Check in short steps, because the response usually comes soon and a new silence may start right after it. Check
    // at least twice, because after a blocked event loop, timers run before sockets are read.
    const delayMs = Math.min(this.#intervalMs / CHECKS_PER_INTERVAL, this.#timeoutMs / 2, leftMs);
    this.#leftMs = leftMs - delayMs;
    this.#arm(delayMs);
  }
}

/** The strikes (pings that came too soon) that are tolerated. One more closes the connection. */
const STRIKES_MAX = 2;
/** The minimum time between pings on a connection without calls, unless `permitWithoutStream` is set. */
const IDLE_PING_DISTANCE_MS = 7_200_000;
/** Tolerance for jitter: pings sent exactly at the minimum interval can arrive closer together. */
const JITTER_SHARE = 0.1;

/** Enforces the keepalive policy on one client's pings. */
export class PingEnforcer {
  readonly #options: KeepaliveOptions;
  #lastPingMs = Number.NEGATIVE_INFINITY;
  #strikes = 0;

  constructor(options: KeepaliveOptions) {
    this.#options = options;
  }

  /**
   * Records a ping, and returns false if the client has sent too many. `wroteFrames` means that HEADERS or DATA were
   * sent to the client since its last ping, which makes this ping legitimate.
   */
  allows(nowMs: number, activeStreams: number, wroteFrames: boolean): boolean {
    const sinceMs = nowMs - this.#lastPingMs;
    this.#lastPingMs = nowMs;
    if (wroteFrames) {
      this.#strikes = 0;
      return true;
    }
    const idle = activeStreams === 0 && !this.#options.permitWithoutStream;
    const requiredMs = idle ? IDLE_PING_DISTANCE_MS : this.#options.minTimeMs * (1 - JITTER_SHARE);
    // DIVERGES: a well-spaced ping clears the strikes. grpc-go keeps a quiet connection's strikes forever, so that
    // three delayed pings close it.
    this.#strikes = sinceMs < requiredMs ? this.#strikes + 1 : 0;
    return this.#strikes <= STRIKES_MAX;
  }
}
