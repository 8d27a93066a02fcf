/**
 * A member's incoming and outgoing connections with all other members, using etcd's peer protocol (etcd
 * rafthttp/transport.go).
 *
 * A *peer* is a member in the applied membership. A sender that is not in it yet is recorded as a *remote*, so that
 * Raft's responses can reach it through single POST requests. This is needed because others know a joining member
 * before it knows them.
 */

import { idHex } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { parseUrlList } from "../../../base/go/go-url.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { httpError } from "../../../wire/http/http-error.ts";
import type { HttpExchange, HttpHandler } from "../../../wire/http/http-exchange.ts";
import { type Message, NONE } from "../../raft/types.ts";
import { isTicketGenuine, type TicketCheck } from "./database-tickets.ts";
import type { Delivery } from "./delivery.ts";
import type { PeerDialer } from "./dialer.ts";
import { LINK_HEARTBEAT } from "./format/peer-message.ts";
import { serveLeases } from "./lease-handler.ts";
import { serveMembers } from "./member-handler.ts";
import { Peer, type PeerParts } from "./peer.ts";
import type { LocalPeer } from "./peer-headers.ts";
import { PeerMetrics } from "./peer-metrics.ts";
import type { PeerServer } from "./peer-server.ts";
import { PeerStatus } from "./peer-status.ts";
import { Pipeline } from "./pipeline.ts";
import { RaftHandler } from "./raft-handler.ts";
import type { SnapshotDatabase } from "./snapshot-sender.ts";
import { type ConnectionTimeouts, DEFAULT_TIMEOUTS } from "./stall-watch.ts";
import type { StreamKind } from "./stream-kind.ts";
import { UrlPicker } from "./url-picker.ts";

export interface PeerNetworkOptions {
  readonly local: LocalPeer;
  readonly server: PeerServer;
  readonly dialer: PeerDialer;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly timeouts?: ConnectionTimeouts | undefined;
  readonly metrics?: PeerMetrics | undefined;
}

/** The limit on remotes: senders that are not in the membership yet. */
const REMOTES_MAX = 64;
/** How many URLs of removed peers are remembered, and for how long. */
const FORMER_URLS_MAX = 8;
const FORMER_MS = 3600_000;

/**
 * Implements the member's `PeerTransport` (peer-transport.ts), and provides the HTTP handler for its peer listeners.
 */
export class PeerNetwork {
  readonly metrics: PeerMetrics;
  readonly #options: PeerNetworkOptions;
  readonly #peers = new Map<bigint, Peer>();
  readonly #remotes = new Map<bigint, Pipeline>();
  readonly #unreachable = new Set<bigint>();
  readonly #urls = new Map<bigint, readonly string[]>();
  #former: readonly { readonly url: string; readonly removedMs: number }[] = [];
  readonly #raft: RaftHandler;
  readonly #peerParts: PeerParts;
  #receiveReport: PeerParts["onReport"] = undefined;
  #stopped = false;

  constructor(options: PeerNetworkOptions) {
    const { local, server, dialer, clock, logger, timeouts = DEFAULT_TIMEOUTS } = options;
    this.metrics = options.metrics ?? new PeerMetrics();
    this.#options = options;
    this.#raft = new RaftHandler({
      local,
      clock,
      logger,
      metrics: this.metrics,
      server,
      timeouts,
      deliver: (message) => this.#deliver(message),
      attachStream: (id, kind, exchange) => this.#attach(id, kind, exchange),
      isPeer: (id) => this.#peers.has(id),
      addRemote: (id, urls) => this.addRemote(id, urls),
    });
    this.#peerParts = {
      local,
      dialer,
      timeouts,
      clock,
      logger,
      onMessage: (message) => this.#deliver(message),
      onReport: (from, report) => this.#receiveReport?.(from, report),
      onUnreachable: (id) => this.#reportUnreachable(id),
      onRemoved: () => this.#onRemoved(),
    };
  }

  /** Serves a request on a peer URL. */
  readonly handler: HttpHandler = (exchange) => void this.#serve(exchange);

  async #serve(exchange: HttpExchange): Promise<void> {
    const options = this.#options;
    try {
      if (this.#stopped) httpError(exchange, 503, "stopped");
      else if (
        !(await this.#raft.serve(exchange)) &&
        !(await serveMembers(exchange, options)) &&
        !(await serveLeases(exchange, options.server))
      )
        httpError(exchange, 404, "404 page not found");
    } catch (error) {
      options.logger.warn("failed to serve a request of a peer", { path: exchange.path, error: reasonOf(error) });
      httpError(exchange, 500, String(error));
    }
  }

  /** Sends messages without blocking. A message that cannot be queued is dropped. */
  send(messages: readonly Message[]): void {
    const touched: Peer[] = [];
    for (const message of messages) {
      if (message.to === NONE) continue;
      const peer = this.#peers.get(message.to);
      if (peer !== undefined) {
        peer.queue(message);
        if (!touched.includes(peer)) touched.push(peer);
        continue;
      }
      const remote = this.#remotes.get(message.to);
      if (remote !== undefined) {
        if (!remote.send(message)) this.metrics.of(message.to).sentFailures++;
        continue;
      }
      this.#options.logger.debug("ignored message send request; unknown remote peer target", {
        type: message.type,
        "unknown-target-peer-id": idHex(message.to),
      });
    }
    for (const peer of touched) peer.flush();
  }

  /** Sends a health report as the context of a link heartbeat, which etcd skips. */
  sendReport(report: Uint8Array): void {
    const heartbeat = { ...LINK_HEARTBEAT, context: report };
    for (const peer of this.#peers.values()) peer.sendLinkHeartbeat(heartbeat);
  }

  onReports(receive: PeerParts["onReport"]): void {
    this.#receiveReport = receive;
  }

  /** Sends a snapshot. Resolves to true once the receiver has stored it. */
  sendSnapshot(message: Message, database: SnapshotDatabase): Promise<boolean> {
    const peer = this.#peers.get(message.to);
    return peer === undefined ? Promise.resolve(false) : peer.sendSnapshot(message, database);
  }

  addPeer(id: bigint, urls: readonly string[]): void {
    if (this.#stopped || this.#peers.has(id) || urls.length === 0) return;
    this.#remotes.get(id)?.stop();
    this.#remotes.delete(id);
    this.#peers.set(id, new Peer(id, urls, this.metrics.of(id), this.#peerParts));
    this.#urls.set(id, urls);
    this.#options.logger.info("added remote peer", {
      "local-member-id": idHex(this.#options.local.memberId),
      "remote-peer-id": idHex(id),
      "remote-peer-urls": urls,
    });
  }

  removePeer(id: bigint): void {
    this.#raft.copies.abort(id);
    const peer = this.#peers.get(id);
    const fields = {
      "local-member-id": idHex(this.#options.local.memberId),
      "removed-remote-peer-id": idHex(id),
    };
    if (peer === undefined) {
      this.#options.logger.warn("skipped removing already removed peer", fields);
      return;
    }
    peer.stop();
    this.#peers.delete(id);
    const removedMs = this.#options.clock.now();
    const removed = this.#urls.get(id)!.map((url) => ({ url, removedMs }));
    this.#former = [...this.#former, ...removed].slice(-FORMER_URLS_MAX);
    this.#urls.delete(id);
    this.#options.logger.info("removed remote peer", fields);
  }

  updatePeer(id: bigint, urls: readonly string[]): void {
    const peer = this.#peers.get(id);
    if (peer === undefined || urls.length === 0) return;
    peer.update(urls);
    this.#urls.set(id, urls);
    this.#options.logger.info("updated remote peer", {
      "local-member-id": idHex(this.#options.local.memberId),
      "updated-remote-peer-id": idHex(id),
      "updated-remote-peer-urls": urls,
    });
  }

  /** The URLs of recently removed peers. A current peer may be using one of them again. */
  formerUrls(): string[] {
    const oldestMs = this.#options.clock.now() - FORMER_MS;
    return [...new Set(this.#former.flatMap(({ url, removedMs }) => (removedMs > oldestMs ? url : [])))];
  }

  removeAllPeers(): void {
    for (const id of this.#peers.keys()) this.removePeer(id);
  }

  /**
   * Records the URLs of a member that is not in the membership yet, so that messages can be sent to it. Does nothing if
   * the member is already known or the URLs are invalid.
   */
  addRemote(id: bigint, urls: readonly string[]): void {
    const { local, dialer, clock, logger, server } = this.#options;
    if (this.#stopped || id === local.memberId || this.#peers.has(id) || this.#remotes.has(id)) return;
    if (this.#remotes.size >= REMOTES_MAX || server.isRemoved(id)) return;
    const parsed = parseUrlList(urls);
    if (!parsed.ok) {
      logger.warn("ignored peer URLs of an unknown member", { "remote-peer-id": idHex(id), error: parsed.reason });
      return;
    }
    const counters = this.metrics.of(id);
    const remote = new Pipeline({
      local,
      peerId: id,
      dialer,
      timeouts: this.#peerParts.timeouts,
      picker: new UrlPicker(urls),
      clock,
      logger,
      status: new PeerStatus(id, { clock, logger, counters }),
      counters,
      onUnreachable: () => this.#reportUnreachable(id),
      onRemoved: () => this.#onRemoved(),
    });
    this.#remotes.set(id, remote);
    logger.info("added new remote peer", {
      "local-member-id": idHex(local.memberId),
      "remote-peer-id": idHex(id),
      "remote-peer-urls": urls,
    });
  }

  /** The clock time at which the peer became active. Undefined while it is inactive. */
  activeSinceMs(id: bigint): number | undefined {
    return this.#peers.get(id)?.status.activeSinceMs;
  }

  roundTripMsMax(): number {
    return Math.max(0, ...Array.from(this.#peers.values(), (peer) => peer.roundTripMs));
  }

  /** True if all connections with the peer are down, so that any message sent to it now is lost. */
  isCutOff(id: bigint): boolean {
    return this.#peers.get(id)?.isCutOff ?? false;
  }

  /** True if the peer is cut off, and its port refused the last connection. */
  isRefusing(id: bigint): boolean {
    return this.#peers.get(id)?.isRefusing ?? false;
  }

  /** Whether a peer's message stream is currently connected at this URL. */
  isStreaming(url: string): boolean {
    return [...this.#peers.values()].some((peer) => peer.streamingUrl === url);
  }

  /** Asks the member that a caller claims to be whether the caller's ticket is its own. */
  isTicketGenuine(check: TicketCheck): Promise<boolean> {
    return isTicketGenuine(this.#options, check);
  }

  /** Closes all connections, including the dialer's. */
  stop(): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#raft.stop();
    for (const remote of this.#remotes.values()) remote.stop();
    for (const peer of this.#peers.values()) peer.stop();
    this.#remotes.clear();
    this.#peers.clear();
    this.#unreachable.clear();
    this.#options.dialer.close();
  }

  #attach(id: bigint, kind: StreamKind, exchange: HttpExchange): boolean {
    const peer = this.#peers.get(id);
    peer?.attach(kind, exchange);
    return peer !== undefined;
  }

  #deliver(message: Message): Delivery {
    const { local, server, logger } = this.#options;
    if (server.isRemoved(message.from)) {
      logger.warn("rejected Raft message from removed member", {
        "local-member-id": idHex(local.memberId),
        "removed-member-id": idHex(message.from),
      });
      return "from removed member";
    }
    if (message.to !== local.memberId) {
      logger.warn("rejected Raft message to mismatch member", {
        "local-member-id": idHex(local.memberId),
        "mismatch-member-id": idHex(message.to),
      });
      return "to other member";
    }
    if (!this.#stopped) server.step(message);
    return "delivered";
  }

  /** Reports to Raft in a later turn, because losses are detected while Raft's own messages are being sent. */
  #reportUnreachable(id: bigint): void {
    if (this.#stopped) return;
    if (this.#unreachable.size === 0)
      this.#options.clock.nextTurn(() => {
        const ids = [...this.#unreachable];
        this.#unreachable.clear();
        if (!this.#stopped) for (const each of ids) this.#options.server.reportUnreachable(each);
      });
    this.#unreachable.add(id);
  }

  #onRemoved(): void {
    if (!this.#stopped) this.#options.server.removedFromCluster();
  }
}
