/**
 * Serves the Raft endpoints: `/raft`, `/raft/stream/...`, `/raft/snapshot`, `/raft/probing` (etcd rafthttp/http.go and
 * the probing package), and our extension `/raft/database`. Invalid requests are rejected with etcd's status and
 * message. No request allocates more memory than the bytes that it actually sent.
 */
import { idHex } from "../../../base/bytes.ts";
import { yieldTurn } from "../../../base/io/clock.ts";
import { truncateForLog } from "../../../base/io/logger.ts";
import { httpError, isMethod } from "../../../wire/http/http-error.ts";
import { type HttpExchange, wholeBody } from "../../../wire/http/http-exchange.ts";
import { parseIdHex } from "../../state/membership/member.ts";
import { SERVER_VERSION_TEXT } from "../../state/version/server-version.ts";
import { DATABASE_PATH, DATABASE_REFUSED, DatabaseCopies } from "./database-copies.ts";
import { respondToDelivery } from "./delivery.ts";
import { decodePeerMessage, MESSAGE_BYTES_MAX } from "./format/peer-message.ts";
import { clusterHeader, refuseIncompatible, senderOf } from "./peer-headers.ts";
import { DATABASE_BYTES_HEADER, SNAPSHOT_PATH } from "./snapshot-body.ts";
import { SnapshotReceiver, type SnapshotReceiverParts } from "./snapshot-receiver.ts";
import { watchedChunks } from "./stall-watch.ts";
import { MESSAGE_STREAM, MSGAPP_STREAM, type StreamKind } from "./stream-kind.ts";

/**
 * Turns to wait before attaching a stream, so that abandoned requests are noticed. Peers redial a frozen member every 5
 * s, so when it resumes, it finds a dozen requests from each, all abandoned except the last. Noticing that takes one
 * turn to read the EOF and another to close the socket.
 */
const DISCONNECT_CHECK_TURNS = 3;

/** The part of `PeerNetwork` that the handler needs. */
export interface RaftHandlerParts extends SnapshotReceiverParts {
  /** Passes the exchange to the peer's stream writer. Returns false if the member is unknown. */
  attachStream(id: bigint, kind: StreamKind, exchange: HttpExchange): boolean;
  isPeer(id: bigint): boolean;
  addRemote(id: bigint, urls: readonly string[]): void;
}

export class RaftHandler {
  readonly #parts: RaftHandlerParts;
  readonly #snapshots: SnapshotReceiver;
  readonly copies: DatabaseCopies;

  constructor(parts: RaftHandlerParts) {
    this.#parts = parts;
    this.#snapshots = new SnapshotReceiver(parts);
    this.copies = new DatabaseCopies(parts);
  }

  /** Aborts incoming snapshots and outgoing database copies. */
  stop(): void {
    this.#snapshots.stop();
    this.copies.stop();
  }

  /** Serves a Raft request. Returns false if the path is not a Raft endpoint. */
  async serve(exchange: HttpExchange): Promise<boolean> {
    const { path } = exchange;
    if (path === "/raft") await this.#message(exchange);
    else if (path === SNAPSHOT_PATH) await this.#snapshot(exchange);
    else if (path === DATABASE_PATH) await this.#database(exchange);
    else if (path === "/raft/probing") this.#probing(exchange);
    else if (path.startsWith("/raft/stream/")) await this.#stream(exchange);
    else return false;
    return true;
  }

  #probing(exchange: HttpExchange): void {
    const now = new Date(this.#parts.clock.wallNow()).toISOString();
    exchange.respond(200, { "content-type": "text/plain; charset=utf-8" }, `{"OK":true,"Now":"${now}"}\n`);
  }

  async #message(exchange: HttpExchange): Promise<void> {
    if (!this.#isAdmitted(exchange)) return;
    const { logger, local, metrics } = this.#parts;
    const headers = clusterHeader(local);
    const refuse = (what: string, responseText: string, error: string): void => {
      logger.warn(what, { "local-member-id": idHex(local.memberId), error });
      metrics.receivedFailureFrom(exchange.connection.remoteAddress);
      httpError(exchange, 400, responseText, headers);
    };
    let body: Uint8Array;
    try {
      body = await this.#body(exchange);
    } catch (error) {
      refuse("failed to read Raft message", "error reading raft message", String(error));
      return;
    }
    const decoded = decodePeerMessage(body);
    if (!decoded.ok) {
      refuse("failed to unmarshal Raft message", "error unmarshalling raft message", decoded.reason);
      return;
    }
    metrics.of(decoded.message.from).receivedBytes += body.length;
    respondToDelivery(exchange, this.#parts.deliver(decoded.message), headers);
  }

  /** Reads the whole request body, and aborts if it stalls for the read timeout. */
  #body(exchange: HttpExchange): Promise<Uint8Array> {
    const chunks = watchedChunks(exchange.bodyStream(), {
      clock: this.#parts.clock,
      limitMs: this.#parts.timeouts.readMs,
      onStall: () => exchange.abort(),
    });
    return wholeBody(chunks, MESSAGE_BYTES_MAX);
  }

  async #snapshot(exchange: HttpExchange): Promise<void> {
    if (this.#isAdmitted(exchange)) await this.#snapshots.receive(exchange);
    else this.#parts.metrics.unknownSnapshotFailures++;
  }

  async #stream(exchange: HttpExchange): Promise<void> {
    if (!isMethod(exchange, "GET")) return;
    const headers = { "x-server-version": SERVER_VERSION_TEXT, ...clusterHeader(this.#parts.local) };
    if (!this.#isCompatible(exchange, headers)) return;
    const [, kindPath, idText] = /^(\/raft\/stream\/[^/]+)\/([^/]+)$/.exec(exchange.path) ?? [];
    const kind = [MSGAPP_STREAM, MESSAGE_STREAM].find((each) => each.path === kindPath);
    if (kind === undefined || idText === undefined) {
      httpError(exchange, 404, "invalid path", headers);
      return;
    }
    const from = this.#admittedMember(exchange, idText, headers);
    if (from !== undefined) await this.#open(from, kind, exchange, headers);
  }

  async #database(exchange: HttpExchange): Promise<void> {
    if (!isMethod(exchange, "GET")) return;
    const headers = { [DATABASE_BYTES_HEADER]: DATABASE_REFUSED, ...clusterHeader(this.#parts.local) };
    if (!this.#isCompatible(exchange, headers)) return;
    const from = this.#admittedMember(exchange, truncateForLog(exchange.header("x-server-from") ?? ""), headers);
    if (from !== undefined) await this.copies.send(from, exchange, headers);
  }

  /**
   * Returns the sender's ID if the sender is a known peer and has addressed this member. Otherwise sends an error
   * response and returns undefined.
   */
  #admittedMember(exchange: HttpExchange, idText: string, headers: Record<string, string>): bigint | undefined {
    const { logger, local, server } = this.#parts;
    const fields = {
      "local-member-id": idHex(local.memberId),
      "remote-peer-id-stream-handler": idHex(local.memberId),
      "remote-peer-id-from": idText,
      "cluster-id": idHex(local.clusterId),
    };
    const from = parseIdHex(idText);
    if (from === undefined) {
      logger.warn("failed to parse path into ID", { ...fields, path: idText });
      httpError(exchange, 404, "invalid from", headers);
      return undefined;
    }
    if (server.isRemoved(from)) {
      logger.warn("rejected stream from remote peer because it was removed", fields);
      httpError(exchange, 410, "removed member", headers);
      return undefined;
    }
    // DIVERGES: always log a request that is addressed to another member ID. etcd logs it only if it knows the sender.
    // A member that was replaced before it received its first entry knows no peers, so its log would have no hint of
    // its removal.
    const to = exchange.header("x-raft-to") ?? "";
    const isForOther = to !== idHex(local.memberId);
    if (isForOther) logger.warn("ignored streaming request; ID mismatch", { ...fields, "remote-peer-id-header": to });
    if (!this.#parts.isPeer(from)) {
      // The sender may have joined after the last entry that this member has applied.
      const urls = exchange.header("x-peerurls") ?? "";
      if (urls !== "") this.#parts.addRemote(from, urls.split(","));
      if (!isForOther) logger.warn("failed to find remote peer in cluster", fields);
      httpError(exchange, 404, "error sender not found", headers);
      return undefined;
    }
    if (isForOther) {
      httpError(exchange, 412, "to field mismatch", headers);
      return undefined;
    }
    return from;
  }

  async #open(id: bigint, kind: StreamKind, exchange: HttpExchange, headers: Record<string, string>): Promise<void> {
    for (let i = 0; i < DISCONNECT_CHECK_TURNS; i++) await yieldTurn(this.#parts.clock);
    if (exchange.cancelled) return;
    exchange.start(200, headers);
    if (!this.#parts.attachStream(id, kind, exchange)) exchange.end();
  }

  /**
   * Checks the method, version and cluster ID of a posted message. On failure, sends an error response and returns
   * false.
   */
  #isAdmitted(exchange: HttpExchange): boolean {
    if (!isMethod(exchange, "POST") || !this.#isCompatible(exchange, clusterHeader(this.#parts.local))) return false;
    const sender = senderOf(exchange);
    if (sender !== undefined) this.#parts.addRemote(sender.id, sender.urls);
    return true;
  }

  #isCompatible(exchange: HttpExchange, headers: Readonly<Record<string, string>>): boolean {
    const refusal = refuseIncompatible(exchange, this.#parts.local, this.#parts.logger);
    if (refusal === undefined) return true;
    httpError(exchange, 412, refusal, headers);
    return false;
  }
}
