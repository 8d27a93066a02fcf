/**
 * Detects a network path to a peer that drops full-size packets, as a wrong MTU does. Heartbeats get through but
 * entries do not, so the peer looks connected and falls behind. The evidence is that a large probe, which has a padding
 * header, times out twice in a row while the small health probes (prober.ts) succeed. Any response counts as success,
 * and etcd ignores the padding.
 */
import { idHex } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { Dialed, PeerDialer } from "./dialer.ts";
import type { PeerCounters } from "./peer-metrics.ts";
import { CONNECTION_TIMEOUT_MS, StallWatch } from "./stall-watch.ts";

/** The size of the padding. It exceeds a jumbo frame, but stays within Node's limit on header size. */
const PADDING_BYTES = 10_000;
const PADDING = { "X-Etcd-Ts-Padding": "0".repeat(PADDING_BYTES) };
const INTERVAL_MS = 30_000;
const LOSSES_MIN = 2;
const RESPONSE_BYTES_MAX = 4096;

interface Parts {
  readonly peerId: bigint;
  readonly dialer: PeerDialer;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly counters: PeerCounters;
}

export class LargeProbe {
  readonly #parts: Parts;
  #dialed: Dialed | undefined = undefined;
  #dueMs: number = 0;
  /** When the last large probe timed out. It counts as a loss once a small probe that started later has succeeded. */
  #timedOutMs: number | undefined = undefined;
  #losses: number = 0;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Called when a small probe that started at `startMs` has succeeded. */
  onSmallPassed(url: string, startMs: number): void {
    if (this.#timedOutMs !== undefined) {
      if (startMs < this.#timedOutMs) return;
      this.#timedOutMs = undefined;
      this.#losses++;
      if (this.#losses < LOSSES_MIN) this.#dueMs = 0;
      else this.#report(url);
    }
    if (this.#dialed === undefined && this.#parts.clock.now() >= this.#dueMs) void this.#send(url);
  }

  /**
   * Clears the evidence. Called when small probes fail too, so that packet size is not the cause, or when probing
   * stops.
   */
  reset(): void {
    this.#dialed?.abort("stopped");
    this.#dialed = undefined;
    this.#timedOutMs = undefined;
    this.#losses = 0;
    this.#dueMs = 0;
    this.#parts.counters.losesLargePackets = false;
  }

  /** Sends one padded probe. Never rejects. */
  async #send(url: string): Promise<void> {
    const { clock, dialer, counters, logger, peerId } = this.#parts;
    this.#dueMs = clock.now() + INTERVAL_MS;
    const request = { method: "GET", url: `${url}/raft/probing`, headers: PADDING, body: undefined } as const;
    const dialed = dialer.dial({ ...request, onStep: () => watch.touch() });
    this.#dialed = dialed;
    let hasTimedOut = false;
    const watch = new StallWatch(clock, CONNECTION_TIMEOUT_MS, () => {
      hasTimedOut = true;
      dialed.abort("probe timed out");
    });
    // Only a timeout is evidence of lost packets, so an error response or a reset is ignored.
    await dialed.response.then((response) => response.body(RESPONSE_BYTES_MAX)).catch(() => undefined);
    watch.stop();
    if (this.#dialed !== dialed) return;
    this.#dialed = undefined;
    if (hasTimedOut) {
      this.#timedOutMs = clock.now();
      return;
    }
    if (counters.losesLargePackets)
      logger.info("large packets reach the peer again", { "remote-peer-id": idHex(peerId) });
    counters.losesLargePackets = false;
    this.#losses = 0;
  }

  #report(url: string): void {
    const { counters, logger, peerId } = this.#parts;
    counters.losesLargePackets = true;
    logger.warn("small packets reach the peer, but large ones do not; the MTU is probably wrong", {
      "remote-peer-id": idHex(peerId),
      "remote-peer-url": url,
      "probe-bytes": PADDING_BYTES,
      "next-step":
        "lower the MTU of both members' interfaces to that of the path, or let ICMP's " +
        '"fragmentation needed" and "packet too big" through the firewalls. Tunnels and overlay networks need a smaller MTU',
    });
  }
}
