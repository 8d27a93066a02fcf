/**
 * Probes a peer every 2.5 s to measure the round-trip time and clock drift (etcd rafthttp/probing_status.go and the
 * probing package). After a failed probe, the peer's next URL is tried.
 */
import { idHex, utf8Text } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Clock, Timer } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { dialStep, PEER_HOP } from "../../../wire/client/connection-advice.ts";
import { type Dialed, IDLE_CONNECTION_MS, type PeerDialer } from "./dialer.ts";
import { LargeProbe } from "./large-probe.ts";
import type { PeerCounters } from "./peer-metrics.ts";
import { CONNECTION_TIMEOUT_MS, StallWatch } from "./stall-watch.ts";

/**
 * The probe interval is shorter than the idle timeout, so that the last probe's connection is reused. With a new
 * handshake, a probe would take two or three round trips.
 */
const PROBE_INTERVAL_MS = IDLE_CONNECTION_MS - 500;
const HEALTH_CHECK_INTERVAL_MS = 30_000;
const UNHEALTHY_CHECK_INTERVAL_MS = 5000;
const CLOCK_DRIFT_MAX_MS = 1000;
/** The weight of the newest sample in the moving average of the round-trip time. */
const SMOOTHING = 0.125;
const RESPONSE_BYTES_MAX = 4096;

export interface ProberParts {
  readonly peerId: bigint;
  readonly urls: readonly string[];
  readonly dialer: PeerDialer;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly counters: PeerCounters;
}

export class Prober {
  readonly #parts: ProberParts;
  readonly #probing: Timer;
  readonly #large: LargeProbe;
  #healthCheck: Timer;
  #pinned = 0;
  #dialed: Dialed | undefined;
  #healthy = false;
  #error: string | undefined;
  #step: string | undefined;
  #roundTripMs = 0;
  #clockDriftMs = 0;
  #stopped = false;

  constructor(parts: ProberParts) {
    this.#parts = parts;
    this.#large = new LargeProbe(parts);
    this.#probing = parts.clock.setRepeating(PROBE_INTERVAL_MS, () => void this.#probe());
    // Schedule the first health check soon, so that problems are logged early.
    this.#healthCheck = parts.clock.setTimer(UNHEALTHY_CHECK_INTERVAL_MS, () => this.#checkHealth());
  }

  /** The moving average of the round-trip time. 0 before the first response. */
  get roundTripMs(): number {
    return this.#roundTripMs;
  }

  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#probing.cancel();
    this.#healthCheck.cancel();
    this.#dialed?.abort("stopped");
    this.#large.reset();
  }

  /** Sends one probe. Never rejects. */
  async #probe(): Promise<void> {
    if (this.#dialed !== undefined) return;
    const { urls, dialer, clock } = this.#parts;
    const startMs = clock.now();
    const dialed = dialer.dial({
      method: "GET",
      url: `${urls[this.#pinned]}/raft/probing`,
      headers: {},
      body: undefined,
      onStep: () => watch.touch(),
    });
    this.#dialed = dialed;
    const watch = new StallWatch(clock, CONNECTION_TIMEOUT_MS, () => dialed.abort("probe timed out"));
    try {
      const response = await dialed.response;
      const body = await response.body(RESPONSE_BYTES_MAX);
      const theirMs = response.status === 200 ? probedTimeMs(utf8Text(body)) : undefined;
      if (theirMs === undefined) this.#failed(`unexpected answer to a probe (HTTP status ${response.status})`);
      else {
        this.#succeeded(clock.now() - startMs, theirMs);
        if (!this.#stopped) this.#large.onSmallPassed(urls[this.#pinned]!, startMs);
      }
    } catch (error) {
      this.#failed(reasonOf(error));
    } finally {
      watch.stop();
      this.#dialed = undefined;
    }
  }

  #succeeded(roundTripMs: number, theirMs: number): void {
    const before = this.#roundTripMs === 0 ? roundTripMs : this.#roundTripMs;
    this.#roundTripMs = (1 - SMOOTHING) * before + SMOOTHING * roundTripMs;
    this.#clockDriftMs = this.#parts.clock.wallNow() - theirMs - this.#roundTripMs / 2;
    this.#healthy = true;
    this.#error = undefined;
  }

  #failed(reason: string): void {
    this.#healthy = false;
    this.#error = reason;
    this.#large.reset();
    const endpoint = this.#parts.urls[this.#pinned] ?? "";
    this.#step = dialStep({ endpoint, reason, usesTls: /^(https|unixs):/.test(endpoint) }, PEER_HOP);
    this.#pinned = (this.#pinned + 1) % this.#parts.urls.length;
  }

  #checkHealth(): void {
    const { clock, logger, counters, peerId } = this.#parts;
    const fields = {
      "round-tripper-name": "ROUND_TRIPPER_RAFT_MESSAGE",
      "remote-peer-id": idHex(peerId),
      rtt: `${this.#roundTripMs.toFixed(3)}ms`,
      error: this.#error,
    };
    if (!this.#healthy) logger.warn("prober detected unhealthy status", { ...fields, "next-step": this.#step });
    if (this.#clockDriftMs > CLOCK_DRIFT_MAX_MS)
      logger.warn("prober found high clock drift", { ...fields, "clock-drift": `${this.#clockDriftMs.toFixed(3)}ms` });
    counters.roundTripSeconds.observe(this.#roundTripMs / 1000);
    this.#healthCheck = clock.setTimer(this.#healthy ? HEALTH_CHECK_INTERVAL_MS : UNHEALTHY_CHECK_INTERVAL_MS, () =>
      this.#checkHealth(),
    );
  }
}

/**
 * Parses the time in a probe response, `{"OK":true,"Now":"..."}`, as milliseconds since the epoch. Undefined for any
 * other text.
 */
export function probedTimeMs(text: string): number | undefined {
  let parsed: unknown;
  try {
    parsed = JSON.parse(text);
  } catch {
    return undefined;
  }
  if (typeof parsed !== "object" || parsed === null) return undefined;
  const { OK: ok, Now: now } = parsed as { OK?: unknown; Now?: unknown };
  const ms = typeof now === "string" ? Date.parse(now) : Number.NaN;
  return ok === true && Number.isFinite(ms) ? ms : undefined;
}
