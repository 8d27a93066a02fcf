/**
 * Receives a posted snapshot (snapshot-sender.ts): stores the database, passes the MsgSnap to Raft, and then responds.
 * Source of behaviour: etcd rafthttp/http.go (snapshotHandler).
 */

import { idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { httpError } from "../../../wire/http/http-error.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { type Message, MessageType } from "../../raft/types.ts";
import { type Delivery, respondToDelivery } from "./delivery.ts";
import { clusterHeader, type LocalPeer } from "./peer-headers.ts";
import type { PeerMetrics } from "./peer-metrics.ts";
import type { PeerServer } from "./peer-server.ts";
import { DATABASE_BYTES_HEADER, SnapshotBody } from "./snapshot-body.ts";
import { type ConnectionTimeouts, watchedChunks } from "./stall-watch.ts";

/** A sender that is silent for this long is considered dead. The limit is generous because its disk may be slow. */
const STALL_TIMEOUT_MS = 60_000;

export interface SnapshotReceiverParts {
  readonly local: LocalPeer;
  readonly timeouts: ConnectionTimeouts;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly metrics: PeerMetrics;
  readonly server: PeerServer;
  deliver(message: Message): Delivery;
}

export class SnapshotReceiver {
  readonly #parts: SnapshotReceiverParts;
  /** The snapshot requests in progress. */
  readonly #exchanges = new Set<HttpExchange>();
  /** The number of transfers aborted for stalling since the last successful one. */
  #stalls = 0;

  constructor(parts: SnapshotReceiverParts) {
    this.#parts = parts;
  }

  /** Aborts all incoming snapshots. */
  stop(): void {
    for (const exchange of this.#exchanges) exchange.abort();
  }

  /** Handles a snapshot request whose headers were already validated. Resolves once the response was sent. */
  async receive(exchange: HttpExchange): Promise<void> {
    this.#exchanges.add(exchange);
    try {
      await this.#receive(exchange);
    } finally {
      this.#exchanges.delete(exchange);
    }
  }

  /**
   * The stall timeout for a sender that promises never to pause for long (`steadyBody` in snapshot-sender.ts). It is
   * short, because silence then means lost bytes, and the leader sends nothing else until the transfer ends. It doubles
   * after each stall, in case the network is only pausing.
   */
  #steadyLimitMs(): number {
    return Math.min(this.#parts.timeouts.readMs * 2 ** this.#stalls, STALL_TIMEOUT_MS);
  }

  async #receive(exchange: HttpExchange): Promise<void> {
    const { clock, logger, local, metrics, server } = this.#parts;
    const startMs = clock.now();
    const headers = clusterHeader(local);
    const announced = exchange.header(DATABASE_BYTES_HEADER);
    const limitMs = announced === undefined ? STALL_TIMEOUT_MS : this.#steadyLimitMs();
    const onStall = (): void => {
      this.#stalls++;
      exchange.abort();
    };
    const body = new SnapshotBody(watchedChunks(exchange.bodyStream(), { clock, limitMs, onStall }));
    const decoded = await body.message();
    if (!decoded.ok) {
      logger.warn("failed to decode Raft message", { "local-member-id": idHex(local.memberId), error: decoded.reason });
      metrics.receivedFailureFrom(exchange.connection.remoteAddress);
      metrics.unknownSnapshotFailures++;
      httpError(exchange, 400, `failed to decode raft message (${decoded.reason})`, headers);
      await body.leave();
      return;
    }
    const { message } = decoded;
    const counters = metrics.of(message.from);
    counters.receivedBytes += body.messageBytes;
    const index = message.snapshot?.metadata?.index;
    const fields = {
      "local-member-id": idHex(local.memberId),
      "remote-snapshot-sender-id": idHex(message.from),
      "incoming-snapshot-index": index ?? 0,
    };
    if (message.type !== MessageType.MsgSnap || index === undefined) {
      logger.warn("unexpected Raft message type", { ...fields, "message-type": message.type });
      counters.snapshotReceiveFailures++;
      httpError(exchange, 400, "wrong raft message type", headers);
      await body.leave();
      return;
    }
    counters.snapshotReceivesInFlight++;
    try {
      logger.info("receiving database snapshot", {
        ...fields,
        "incoming-snapshot-message-size-bytes": body.messageBytes,
      });
      const announcedBytes = announced === undefined ? undefined : Number(announced);
      const bytes = await server.saveDatabase(index, body.rest(announcedBytes), announcedBytes);
      this.#stalls = 0;
      counters.receivedBytes += bytes;
      logger.info("received and saved database snapshot", {
        ...fields,
        "incoming-snapshot-size-bytes": bytes,
        "download-took": `${((clock.now() - startMs) / 1000).toFixed(6)}s`,
      });
    } catch (error) {
      logger.warn("failed to save incoming database snapshot", { ...fields, error: reasonOf(error) });
      counters.snapshotReceiveFailures++;
      httpError(exchange, 500, `failed to save KV snapshot (${String(error)})`, headers);
      return;
    } finally {
      counters.snapshotReceivesInFlight--;
    }
    const delivery = this.#parts.deliver(message);
    respondToDelivery(exchange, delivery, headers);
    if (delivery !== "delivered") return;
    counters.snapshotsReceived++;
    counters.snapshotReceiveSeconds.observe((clock.now() - startMs) / 1000);
  }
}
