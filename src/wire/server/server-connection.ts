/**
 * An HTTP/2 connection accepted by the server. It turns header blocks into gRPC calls and plain HTTP exchanges,
 * enforces limits on the client, and shuts down gracefully.
 */

import { equalBytes } from "../../base/bytes.ts";
import { FanOutPace } from "../http2/fan-out-pace.ts";
import { FloodBudget } from "../http2/flood-budget.ts";
import { CONNECTION_PREFACE, FRAME_PAYLOAD_BYTES_MIN, Http2ErrorCode, pingFrame } from "../http2/format/frame.ts";
import { HpackResult } from "../http2/format/hpack-decoder.ts";
import { PreparedBlock } from "../http2/format/hpack-encoder.ts";
import { HeadCache } from "../http2/head-cache.ts";
import { Http2Connection } from "../http2/http2-connection.ts";
import { PING_TOKENS_MAX } from "../http2/http2-receiver.ts";
import type { Http2ConnectionOptions } from "../http2/http2-sender.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import { type KeepaliveTarget, Pinger } from "../http2/keepalive.ts";
import type { ConnectionInfo } from "../socket/connection-info.ts";
import type { MemoryAccount, Progress } from "../socket/memory-account.ts";
import { TLS_RECORD_BYTES, TlsWriteBuffer } from "../socket/tls-write-buffer.ts";
import type { ServerConnectionContext } from "./connection-context.ts";
import { Drain, type DrainedConnection } from "./drain.ts";
import { GrpcServerCall } from "./grpc-server-call.ts";
import type { ServerCallCarrier } from "./grpc-server-reply.ts";
import { HeldMemory } from "./held-memory.ts";
import { type ExchangeCarrier, Http2Exchange } from "./http2-exchange.ts";
import { PingReplies } from "./ping-replies.ts";
import { limitsStreams } from "./preface.ts";
import { repetitionCost, trailersCost } from "./repetition-cost.ts";
import { areValidTrailers, type RequestHead } from "./request-head.ts";

const KEEPALIVE_PING: Uint8Array = new Uint8Array(8);
const PACE_PING: Uint8Array = Uint8Array.of(2, 7, 1, 8, 2, 8, 1, 8);

export class ServerConnection
  extends Http2Connection
  implements ServerCallCarrier, ExchangeCarrier, DrainedConnection, KeepaliveTarget
{
  readonly info: ConnectionInfo;
  readonly context: ServerConnectionContext;
  readonly account: MemoryAccount;
  readonly held: HeldMemory;
  /** The pre-encoded headers and trailers of a successful gRPC response. */
  readonly replyHeaders: PreparedBlock;
  readonly okTrailers: PreparedBlock;
  readonly #heads: HeadCache<RequestHead>;
  readonly #pings: PingReplies;
  readonly #pinger: Pinger;
  readonly #resets: FloodBudget;
  readonly #onGone: (connection: ServerConnection) => void;
  #prefaceSeen = 0;
  #lastStreamId = 0;
  /**
   * The highest stream ID that the client skipped. All client IDs above it, up to `#lastStreamId`, were used (RFC 9113
   * section 5.1.1).
   */
  #lastSkippedId = 0;
  /** Set once graceful shutdown has started. */
  #drain: Drain | undefined;
  #pace: FanOutPace | undefined;

  constructor(
    options: Http2ConnectionOptions,
    context: ServerConnectionContext,
    info: ConnectionInfo,
    onGone: (connection: ServerConnection) => void,
  ) {
    super(options);
    const { limits, clock } = options;
    this.info = info;
    this.account = context.clientMemory.open({
      remoteAddress: info.remoteAddress,
      evict: () => this.#evict(),
      progress: () => this.#progress(),
    });
    if (info.tls !== undefined) this.tlsBuffer = new TlsWriteBuffer(this.account);
    this.held = new HeldMemory(this.account, limits, clock, context.replyTurns);
    this.replyHeaders = new PreparedBlock([":status", "200", "content-type", "application/grpc"], context.replyBlocks);
    this.okTrailers = new PreparedBlock(["grpc-status", "0", "grpc-message", ""], context.replyBlocks);
    this.context = context;
    this.#heads = new HeadCache(context.heads, context.makeHead);
    const isEnforced = info.tls === undefined || !context.allowsTlsPings;
    this.#pings = new PingReplies(this, context.heldPings, isEnforced ? context.keepalive : undefined);
    this.#pinger = new Pinger(clock, this, context.keepalive);
    this.#resets = new FloodBudget(clock, limits.resetBurst, limits.resetsPerSecond);
    this.#onGone = onGone;
    this.output.append(context.preface);
    this.attach(options.input);
    this.queueFlush();
  }

  /** Consumes the client's connection preface first, and frames after that. */
  override receive(buffer: Uint8Array, length: number): void {
    if (this.#prefaceSeen === CONNECTION_PREFACE.length) super.receive(buffer, length);
    else this.#receiveFirst(buffer, length);
    if (this.blockBytes > 0 || this.held.hasBuffered) this.#countBuffered();
  }

  #receiveFirst(buffer: Uint8Array, length: number): void {
    let at = 0;
    while (at < length && this.#prefaceSeen < CONNECTION_PREFACE.length) {
      if (buffer[at++] !== CONNECTION_PREFACE[this.#prefaceSeen++]) {
        this.connectionError(Http2ErrorCode.ProtocolError, "bad connection preface");
        return;
      }
    }
    this.receivedBytes += at;
    if (at < length) super.receive(buffer.subarray(at), length - at);
  }

  protected onHeaderBlock(
    streamId: number,
    endStream: boolean,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): boolean {
    const open = this.streams.get(streamId);
    if (open !== undefined) return this.#onTrailers(open, endStream, bytes, start, end);
    if ((streamId & 1) === 0) return this.connectionError(Http2ErrorCode.ProtocolError, "even stream number");
    if (streamId <= this.#lastStreamId) {
      if (this.resetStreams.has(streamId)) return this.#ignoreBlock(bytes, start, end);
      const code = streamId > this.#lastSkippedId ? Http2ErrorCode.StreamClosed : Http2ErrorCode.ProtocolError;
      return this.connectionError(code, "stream number used before");
    }
    if (streamId > this.#lastStreamId + 2) this.#lastSkippedId = streamId - 2;
    const head = this.#heads.read(this.decoder, bytes, start, end, this.limits.headerListBytesMax);
    if (head === HpackResult.Malformed) return this.connectionError(Http2ErrorCode.CompressionError, "header block");
    if (head === HpackResult.ListTooLarge) {
      this.#lastStreamId = streamId;
      return this.#refuseStream(streamId, Http2ErrorCode.EnhanceYourCalm, 100);
    }
    const cost = repetitionCost(head, end - start);
    if (cost > 0 && !this.spend(cost)) return false;
    this.budget.earn(2);
    return this.#open(streamId, head, endStream);
  }

  #open(streamId: number, head: RequestHead, endStream: boolean): boolean {
    // The client must retry streams opened after the final GOAWAY on another connection. Ignore the frames that are
    // still in flight for them.
    if (this.#drain?.accepts(streamId) === false) {
      this.resetStreams.add(streamId);
      return this.spend(1);
    }
    this.#lastStreamId = streamId;
    if (head.malformed || (endStream && head.contentLength > 0)) {
      return this.#refuseStream(streamId, Http2ErrorCode.ProtocolError, 10);
    }
    if (this.streams.size >= this.limits.concurrentStreamsMax) {
      return this.#refuseStream(streamId, Http2ErrorCode.RefusedStream, 10);
    }
    this.held.opened(head);
    if (head.isGrpc && this.context.router !== undefined) {
      const call = new GrpcServerCall(this, streamId, head);
      this.streams.add(call);
      call.start();
      if (endStream) this.endRemote(call);
      return !this.ended;
    }
    const exchange = new Http2Exchange(this, streamId, head, this.info, this.context.http);
    this.streams.add(exchange);
    if (endStream) exchange.remoteEnded = true;
    exchange.open();
    if (endStream && !exchange.closed) exchange.onRemoteEnd();
    return !this.ended;
  }

  /** Resets a stream without opening it. Frames that are already in flight for it will be ignored. */
  #refuseStream(streamId: number, code: Http2ErrorCode, floodCost: number): boolean {
    this.resetStreams.add(streamId);
    this.writeRstStream(streamId, code);
    return this.spend(floodCost);
  }

  #onTrailers(stream: Http2Stream, endStream: boolean, bytes: Uint8Array, start: number, end: number): boolean {
    const fields: string[] = [];
    const result = this.decoder.decode(bytes, start, end, this.limits.headerListBytesMax, fields);
    if (result === HpackResult.Malformed) return this.connectionError(Http2ErrorCode.CompressionError, "header block");
    if (!this.spend(trailersCost(fields, end - start))) return false;
    if (stream.remoteEnded) {
      this.resetStream(stream, Http2ErrorCode.StreamClosed);
      return this.spend(10);
    }
    if (!endStream || result !== HpackResult.Ok || !areValidTrailers(fields)) {
      this.resetStream(stream, Http2ErrorCode.ProtocolError);
      return this.spend(10);
    }
    this.endRemote(stream);
    return !this.ended;
  }

  /** Decodes and discards a header block, to keep the HPACK dynamic table in sync. */
  #ignoreBlock(bytes: Uint8Array, start: number, end: number): boolean {
    if (this.decoder.decode(bytes, start, end, 0, []) === HpackResult.Malformed) {
      return this.connectionError(Http2ErrorCode.CompressionError, "header block");
    }
    return this.spend(10);
  }

  protected isIdle(streamId: number): boolean {
    return (streamId & 1) === 0 || (streamId > this.#lastStreamId && this.#drain?.accepts(streamId) !== false);
  }

  get lastPeerStreamId(): number {
    return this.#lastStreamId;
  }

  grpcCalls(): GrpcServerCall[] {
    return this.streams.all().filter((stream) => stream instanceof GrpcServerCall);
  }

  protected onPeerReset(stream: Http2Stream): boolean {
    return stream.localEnded || this.countAbortedCall();
  }

  protected override onLateReset(streamId: number): void {
    this.context.shedder?.onLateReset(this, streamId);
  }

  /**
   * Counts a call that the client aborted, and whose work may still be running. Aborting calls evades a limit on
   * concurrent streams (Rapid Reset, CVE-2023-44487). Without such a limit nothing is counted, since the client could
   * just leave them open. Returns false if the connection was closed for too many resets.
   */
  countAbortedCall(): boolean {
    if (!limitsStreams(this.limits) || this.#resets.spend(1)) return true;
    return this.connectionError(Http2ErrorCode.EnhanceYourCalm, "too many resets");
  }

  /** Also counts resets that a client provokes with frames that violate the stream's protocol (CVE-2025-8671). */
  override resetStream(stream: Http2Stream, code: Http2ErrorCode): void {
    const isOwnChoice = code === Http2ErrorCode.Cancel || code === Http2ErrorCode.RefusedStream;
    const counts = !stream.closed && !isOwnChoice;
    super.resetStream(stream, code);
    if (counts) this.onPeerReset(stream);
  }

  /**
   * Schedules `handle` for a request of this size (request-turns.ts). If it does not run immediately, returns a
   * function that cancels it.
   */
  takeTurn(bytes: number, handle: () => void): (() => void) | undefined {
    const turns = bytes > FRAME_PAYLOAD_BYTES_MIN ? this.context.largeTurns : this.context.smallTurns;
    return turns.run(this.info.remoteAddress, handle);
  }

  // ---- memory -------------------------------------------------------------------------------------------------------

  #countBuffered(): void {
    // Do not count the first unsent TLS record. TLS reports a completed write only in the next turn, so that record
    // appears as unsent, but its memory is already counted in tls-write-buffer.ts.
    const countedBytes = this.tlsBuffer === undefined ? 0 : TLS_RECORD_BYTES;
    this.held.setBuffered(Math.max(0, this.output.unsentBytes - countedBytes) + this.blockBytes);
  }

  /** Also recounts the buffered bytes, because a socket emits no "drain" event after a small backlog. */
  override sweep(nowMs: number): void {
    this.#countBuffered();
    super.sweep(nowMs);
  }

  #progress(): Progress {
    this.#countBuffered();
    let waitingBytes = 0;
    for (const stream of this.streams.all()) {
      if (stream instanceof GrpcServerCall) waitingBytes += stream.waitingBytes;
      else if (stream instanceof Http2Exchange) waitingBytes += stream.waitingBytes;
    }
    return { movedBytes: this.receivedBytes + this.output.sentBytes - this.output.unsentBytes, waitingBytes };
  }

  #evict(): void {
    if (this.ended) this.destroy();
    else this.connectionError(Http2ErrorCode.EnhanceYourCalm, "the server holds too much memory for this connection");
  }

  // ---- pings and shutdown -------------------------------------------------------------------------------------------

  protected onPing(opaque: Uint8Array): boolean {
    return this.#pings.onPing(opaque) || this.connectionError(Http2ErrorCode.EnhanceYourCalm, "too_many_pings");
  }

  override flush(): void {
    this.#pings.beforeFlush();
    super.flush();
    if (this.#pings.afterFlush()) this.output.flush();
    this.#countBuffered();
  }

  /**
   * Slows down watch events for an overloaded client (fan-out-pace.ts). It is created on first use, and sends a PING
   * then.
   */
  get pace(): FanOutPace {
    this.#pace ??= new FanOutPace(this.clock, () => this.sendPing(PACE_PING));
    return this.#pace;
  }

  sendPing(opaque: Uint8Array): void {
    // Credit the rate limit on control frames (flood-budget.ts) with the tokens that this PING's acknowledgement will
    // cost.
    this.budget.earn(PING_TOKENS_MAX);
    this.writeFrame(pingFrame(opaque, false));
  }

  protected onPingAck(opaque: Uint8Array): void {
    if (equalBytes(opaque, PACE_PING)) this.#pace?.onPingAck();
    this.#drain?.onPingAck(opaque);
    this.context.shedder?.onPingAck(this, opaque);
  }

  /** A starved member gets through one chunk per turn, and the shedder's PING would wait behind all of them. */
  protected override get isHurried(): boolean {
    return this.context.shedder?.isHurried === true;
  }

  sendKeepalivePing(): void {
    this.writeFrame(pingFrame(KEEPALIVE_PING, false));
  }

  /** False while the connection is closing, because nothing may be written after `socket.end()`. */
  wantsKeepalive(): boolean {
    return !this.ended;
  }

  onKeepaliveTimeout(): void {
    // Ignore the timeout on a closing connection. There the PING may be queued after the last responses, which the
    // client may read as slowly as it likes.
    if (this.ended) return;
    this.context.logger.debug("closing a connection whose peer does not answer", {
      "remote-addr": this.info.remoteAddress,
    });
    this.destroy();
  }

  protected onGoAway(): void {
    // Nothing to do: after its GOAWAY a client opens no more streams, and its open streams continue.
  }

  /** Shuts down gracefully: sends GOAWAY, lets calls in flight finish, and then closes the connection. */
  drain(): void {
    if (this.#drain !== undefined || this.ended) return;
    // A client that has not sent its SETTINGS has no calls, and would not acknowledge the shutdown PING.
    if (this.receiving.sawSettings) this.#drain = new Drain(this.clock, this);
    else this.destroy();
  }

  onLastGoAway(): void {
    this.onStreamRemoved();
  }

  protected onStreamRemoved(): void {
    if (this.#drain?.isAnnounced !== true || this.streams.size > 0 || this.ended) return;
    // The last responses may still be buffered in the socket, so wait until they are sent.
    this.end(true);
  }

  protected onConnectionError(code: Http2ErrorCode, reason: string): void {
    this.context.metrics.connectionErrors++;
    this.context.logger.debug("ending an HTTP/2 connection", {
      "remote-addr": this.info.remoteAddress,
      code,
      reason,
    });
  }

  protected onClosed(): void {
    this.tlsBuffer?.close();
    this.account.close();
    this.#pinger.stop();
    this.#pace?.stop();
    this.#drain?.stop();
    this.#onGone(this);
  }
}
