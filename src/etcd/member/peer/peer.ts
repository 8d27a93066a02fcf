/**
 * The connections with one known member: two Raft streams in each direction, a pipeline of POST requests for use while
 * the streams are down, separate requests for snapshots, and health probes (etcd rafthttp/peer.go).
 */
import { idHex } from "../../../base/bytes.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import type { HttpExchange } from "../../../wire/http/http-exchange.ts";
import { type Message, MessageType } from "../../raft/types.ts";
import type { PeerDialer } from "./dialer.ts";
import type { LocalPeer } from "./peer-headers.ts";
import type { PeerLink } from "./peer-link.ts";
import type { PeerCounters } from "./peer-metrics.ts";
import { PeerSearch } from "./peer-search.ts";
import { PeerStatus } from "./peer-status.ts";
import { Pipeline } from "./pipeline.ts";
import { Prober } from "./prober.ts";
import { type SnapshotDatabase, SnapshotSender } from "./snapshot-sender.ts";
import type { ConnectionTimeouts } from "./stall-watch.ts";
import { MESSAGE_STREAM, MSGAPP_STREAM, type StreamKind } from "./stream-kind.ts";
import { StreamReader } from "./stream-reader.ts";
import { StreamWriter } from "./stream-writer.ts";
import { UrlPicker } from "./url-picker.ts";

export interface PeerParts {
  readonly local: LocalPeer;
  readonly dialer: PeerDialer;
  readonly timeouts: ConnectionTimeouts;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onMessage: (message: Message) => void;
  readonly onReport?: (from: bigint, report: Uint8Array) => void;
  /** Called when messages to member `id` were lost. */
  readonly onUnreachable: (id: bigint) => void;
  readonly onRemoved: () => void;
}

export class Peer {
  readonly id: bigint;
  readonly status: PeerStatus;
  readonly #parts: PeerParts;
  readonly #counters: PeerCounters;
  readonly #picker: UrlPicker;
  readonly #search: PeerSearch;
  readonly #msgAppWriter: StreamWriter;
  readonly #messageWriter: StreamWriter;
  readonly #msgAppReader: StreamReader;
  readonly #messageReader: StreamReader;
  readonly #pipeline: Pipeline;
  readonly #snapshots: SnapshotSender;
  #prober: Prober;

  constructor(id: bigint, urls: readonly string[], counters: PeerCounters, parts: PeerParts) {
    const { clock, logger, local, dialer, onMessage, onRemoved } = parts;
    logger.info("starting remote peer", { "remote-peer-id": idHex(id) });
    this.id = id;
    this.#parts = parts;
    this.#counters = counters;
    this.#picker = new UrlPicker(urls);
    this.status = new PeerStatus(id, {
      clock,
      logger,
      counters,
      isStreaming: () => this.#messageWriter.isWorking,
    });
    const link: PeerLink = {
      local,
      peerId: id,
      dialer,
      timeouts: parts.timeouts,
      picker: this.#picker,
      clock,
      logger,
      status: this.status,
      counters,
      onUnreachable: () => parts.onUnreachable(id),
      onRemoved,
    };
    const search = new PeerSearch(clock);
    this.#search = search;
    this.#pipeline = new Pipeline({ ...link, search });
    this.#msgAppWriter = new StreamWriter({ ...link, kind: MSGAPP_STREAM });
    this.#messageWriter = new StreamWriter({ ...link, kind: MESSAGE_STREAM });
    this.#snapshots = new SnapshotSender(link);
    this.#msgAppReader = new StreamReader({ ...link, kind: MSGAPP_STREAM, search, onMessage });
    const onReport = (report: Uint8Array): void => parts.onReport?.(id, report);
    this.#messageReader = new StreamReader({ ...link, kind: MESSAGE_STREAM, search, onMessage, onReport });
    this.#prober = new Prober({ peerId: id, urls, dialer, clock, logger, counters });
    logger.info("started remote peer", { "remote-peer-id": idHex(id) });
  }

  get roundTripMs(): number {
    return this.status.activeSinceMs === undefined ? 0 : this.#prober.roundTripMs;
  }

  /** True if there is no connection with the peer in either direction. */
  get isCutOff(): boolean {
    return !this.#messageWriter.isWorking && !this.status.isActive;
  }

  /** True if the peer is cut off, and its port refused the last connection. */
  get isRefusing(): boolean {
    return this.isCutOff && this.#search.isPortClosed;
  }

  get streamingUrl(): string | undefined {
    return this.#picker.streaming;
  }

  /**
   * Queues a message on the matching stream, or else on the pipeline, and drops it if that queue is full. The caller
   * must call `flush` afterwards.
   */
  queue(message: Message): void {
    if (message.type === MessageType.MsgSnap) this.#orDrop(this.#pipeline.send(message), message, "pipeline");
    else if (message.type === MessageType.MsgApp && this.#msgAppWriter.isWorking)
      this.#orDrop(this.#msgAppWriter.queue(message), message, "streamMsgAppV2");
    else if (this.#messageWriter.isWorking) this.#orDrop(this.#messageWriter.queue(message), message, "streamMsg");
    else this.#orDrop(this.#pipeline.send(message), message, "pipeline");
  }

  /** Sends a link heartbeat, unless the message stream is down or full. */
  sendLinkHeartbeat(heartbeat: Message): void {
    if (this.#messageWriter.isWorking && this.#messageWriter.queue(heartbeat)) this.#messageWriter.flush();
  }

  flush(): void {
    this.#msgAppWriter.flush();
    this.#messageWriter.flush();
  }

  sendSnapshot(message: Message, database: SnapshotDatabase): Promise<boolean> {
    return this.#snapshots.send(message, database);
  }

  /** Uses this HTTP response for the outgoing stream of that kind from now on. */
  attach(kind: StreamKind, exchange: HttpExchange): void {
    (kind === MSGAPP_STREAM ? this.#msgAppWriter : this.#messageWriter).attach(exchange);
  }

  update(urls: readonly string[]): void {
    const { dialer, clock, logger } = this.#parts;
    this.#picker.update(urls);
    this.#prober.stop();
    this.#prober = new Prober({ peerId: this.id, urls, dialer, clock, logger, counters: this.#counters });
  }

  stop(): void {
    const { logger } = this.#parts;
    logger.info("stopping remote peer", { "remote-peer-id": idHex(this.id) });
    this.#prober.stop();
    this.#msgAppWriter.stop();
    this.#messageWriter.stop();
    this.#pipeline.stop();
    this.#snapshots.stop();
    this.#msgAppReader.stop();
    this.#messageReader.stop();
    this.status.forget();
    logger.info("stopped remote peer", { "remote-peer-id": idHex(this.id) });
  }

  #orDrop(queued: boolean, message: Message, channel: string): void {
    if (queued) return;
    this.#parts.onUnreachable(this.id);
    this.#counters.sentFailures++;
    this.#parts.logger.warn("dropped internal Raft message since sending buffer is full", {
      "message-type": message.type,
      "local-member-id": idHex(this.#parts.local.memberId),
      from: idHex(message.from),
      "remote-peer-id": idHex(this.id),
      "remote-peer-name": channel,
      "remote-peer-active": this.status.isActive,
    });
  }
}
