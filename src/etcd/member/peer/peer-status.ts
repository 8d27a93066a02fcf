/**
 * Tracks whether a peer is active. Any successful stream or request makes it active. A failed stream makes it inactive,
 * and so does a failed request if no stream is connected (etcd rafthttp/peer_status.go).
 */
import { idHex } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { PeerCounters } from "./peer-metrics.ts";

export class PeerStatus {
  readonly #clock: Clock;
  readonly #logger: Logger;
  readonly #id: bigint;
  readonly #counters: PeerCounters;
  readonly #isStreaming: () => boolean;
  #sinceMs: number | undefined;

  /**
   * `isStreaming` returns whether the peer has a stream open. It is omitted for a member that is not in the membership
   * yet.
   */
  constructor(
    id: bigint,
    parts: { clock: Clock; logger: Logger; counters: PeerCounters; isStreaming?: () => boolean },
  ) {
    this.#clock = parts.clock;
    this.#logger = parts.logger;
    this.#id = id;
    this.#counters = parts.counters;
    this.#isStreaming = parts.isStreaming ?? (() => false);
  }

  /** The clock time at which the peer became active. Undefined while it is inactive. */
  get activeSinceMs(): number | undefined {
    return this.#sinceMs;
  }

  get isActive(): boolean {
    return this.#sinceMs !== undefined;
  }

  activate(): void {
    if (this.#sinceMs !== undefined) return;
    this.#logger.info("peer became active", { "peer-id": idHex(this.#id) });
    this.#sinceMs = this.#clock.now();
    this.#counters.active = 1;
  }

  /**
   * Marks the peer as inactive. `source` and `action` describe the failure for the log, such as "stream Message" and
   * "dial".
   */
  deactivate(source: string, action: string, reason: string): void {
    const error = `failed to ${action} ${idHex(this.#id)} on ${source} (${reason})`;
    if (this.#sinceMs === undefined) {
      this.#logger.debug("peer deactivated again", { "peer-id": idHex(this.#id), error });
      return;
    }
    this.#logger.warn("peer became inactive (message send to peer failed)", { "peer-id": idHex(this.#id), error });
    this.forget();
    this.#counters.disconnected++;
  }

  /**
   * Reports a failed request. DIVERGES: the failure is ignored while a stream works. etcd marks the peer inactive until
   * it reconnects, and rejects membership changes for that long.
   */
  requestFailed(source: string, action: string, reason: string): void {
    if (!this.#isStreaming()) this.deactivate(source, action, reason);
  }

  /** Marks the peer as inactive without logging a failure, as when it is removed. */
  forget(): void {
    if (this.#sinceMs === undefined) return;
    this.#sinceMs = undefined;
    this.#counters.active = 0;
  }
}
