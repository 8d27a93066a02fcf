/** The client's end of an HTTP/2 connection that carries gRPC calls. */

import { utf8Text } from "../../base/bytes.ts";
import { Interned } from "../../base/collections/interned.ts";
import { ERRNO_TEXTS } from "../../base/errors/errno-text.ts";
import { queueMicrotask } from "../../base/io/clock.ts";
import { ByteSlab } from "../../base/memory/byte-slab.ts";
import type { Deadlines } from "../grpc/deadlines.ts";
import {
  CONNECTION_PREFACE,
  DEFAULT_WINDOW_BYTES,
  Http2ErrorCode,
  pingFrame,
  windowUpdateFrame,
} from "../http2/format/frame.ts";
import { HpackResult } from "../http2/format/hpack-decoder.ts";
import type { PreparedBlock } from "../http2/format/hpack-encoder.ts";
import { SettingId, settingsFrame } from "../http2/format/settings.ts";
import { HeadCache } from "../http2/head-cache.ts";
import { Http2Connection } from "../http2/http2-connection.ts";
import type { Http2ConnectionOptions } from "../http2/http2-sender.ts";
import type { Http2Stream } from "../http2/http2-stream.ts";
import { type KeepaliveOptions, type KeepaliveTarget, Pinger } from "../http2/keepalive.ts";
import { CLOSED_AFTER_HANDSHAKE, tlsErrorText } from "../socket/tls-error-text.ts";
import { type CallListener, type ClientCallCarrier, GrpcClientCall } from "./grpc-client-call.ts";
import { ResponseHead } from "./response-head.ts";

/** The events that a connection reports to its owner. */
export interface ClientConnectionEvents {
  /** Called when the server's first SETTINGS frame arrives, which proves that it speaks HTTP/2. */
  onReady(): void;
  /** Called when the connection accepts no more calls. Open calls continue. */
  onDraining(reason: string): void;
  /** Called once, as the last event. */
  onClosed(reason: string): void;
}

/** Stream IDs cannot be reused, so a connection that has passed this ID must be replaced (as in grpc-go). */
const STREAM_ID_LAST = 0x60000000;
const PING: Uint8Array = new Uint8Array(8);

export class ClientConnection extends Http2Connection implements ClientCallCarrier, KeepaliveTarget {
  readonly account: undefined = undefined;
  readonly deadlines: Deadlines;
  /** Memory for copies of received messages that fit in one frame. It is a slab: many copies share one allocation. */
  readonly messageMemory: ByteSlab = new ByteSlab();
  /** The reason why the connection closed. Undefined while it is open. */
  failure: string | undefined;
  /**
   * True once no new calls are accepted: the server sent GOAWAY, the stream IDs are used up, or the owner is closing
   * the connection.
   */
  draining = false;
  /**
   * The keepalive options for the next connection to this server. The interval doubles after a "too_many_pings" GOAWAY
   * (gRFC A8).
   */
  nextKeepalive: KeepaliveOptions;
  /** When the server last refused a call, on the monotonic clock. */
  refusedAtMs: number | undefined;
  readonly #heads = new HeadCache<ResponseHead>(new Interned(), (fields) => new ResponseHead(fields));
  readonly #events: ClientConnectionEvents;
  readonly #pinger: Pinger;
  readonly #permitWithoutStream: boolean;
  /**
   * Calls that wait because of the server's limit on concurrent streams, or the socket's back-pressure. A Set, because
   * thousands may be cancelled at once.
   */
  readonly #waiting = new Set<GrpcClientCall>();
  /**
   * A reversed copy of `#waiting`, so that `pop()` yields the oldest call. It may contain cancelled calls. Taking the
   * Set's own first element is slow, because V8 skips over all deleted entries: 5 us for 10,000.
   */
  #nextToOpen: GrpcClientCall[] = [];
  #willOpenWaiting = false;
  #nextStreamId = 1;
  #ready = false;
  /** The text of a received GOAWAY with an error code, which explains the close that follows. */
  #goAwayError: string | undefined;

  constructor(
    options: Http2ConnectionOptions & { readonly hasOtherEndpoints?: boolean | undefined },
    keepalive: KeepaliveOptions,
    deadlines: Deadlines,
    events: ClientConnectionEvents,
  ) {
    super(options);
    this.deadlines = deadlines;
    this.nextKeepalive = keepalive;
    this.#events = events;
    this.#pinger = new Pinger(options.clock, this, keepalive);
    this.#permitWithoutStream = keepalive.permitWithoutStream;
    const { limits } = options;
    this.output.append(CONNECTION_PREFACE);
    this.output.append(
      settingsFrame([
        [SettingId.EnablePush, 0],
        [SettingId.InitialWindowSize, limits.streamWindowBytes],
        [SettingId.MaxHeaderListSize, limits.headerListBytesMax],
        ...(options.hasOtherEndpoints === true ? [[SettingId.HasOtherEndpoints, 1] as const] : []),
      ]),
    );
    this.output.append(windowUpdateFrame(0, limits.connectionWindowBytes - DEFAULT_WINDOW_BYTES));
    this.attach(options.input);
    this.queueFlush();
  }

  /** Starts a call immediately, or queues it until another stream may be opened. */
  call(
    head: PreparedBlock,
    timeout: string | undefined,
    deadlineMs: number | undefined,
    listener: CallListener,
  ): GrpcClientCall {
    const call = new GrpcClientCall(this, head, timeout, listener);
    if (this.draining || this.ended) {
      // Fail the call asynchronously, so that the caller has the call object before its listener runs.
      queueMicrotask(() => call.onUnprocessed(this.failure ?? "the connection is draining"));
      return call;
    }
    if (deadlineMs !== undefined) {
      call.deadlineMs = deadlineMs;
      this.deadlines.add(call);
    }
    if (this.#canOpenStream && this.#waiting.size === 0) this.#open(call);
    else {
      this.#waiting.add(call);
      this.#pinger.onCall();
    }
    return call;
  }

  /**
   * Whether another stream may be opened. Not while the socket is backed up: if the server does not read, each
   * cancelled call's HEADERS and RST_STREAM would stay buffered, at 5 KB of memory per call.
   */
  get #canOpenStream(): boolean {
    return this.streams.size < this.peer.maxConcurrentStreams && !this.output.blocked;
  }

  #open(call: GrpcClientCall): void {
    const id = this.#nextStreamId;
    this.#nextStreamId += 2;
    call.id = id;
    this.streams.add(call);
    call.open();
    this.#pinger.onCall();
    if (this.#nextStreamId > STREAM_ID_LAST) this.#startDraining("stream numbers are used up");
  }

  /** Removes a call that is still waiting for a stream. */
  withdraw(call: GrpcClientCall): void {
    this.#waiting.delete(call);
  }

  #openWaiting(): void {
    // A closing connection opens no more streams. Its waiting calls are failed in `#startDraining`.
    if (this.ended || this.draining) return;
    while (this.#waiting.size > 0 && this.#canOpenStream) {
      if (this.#nextToOpen.length === 0) this.#nextToOpen = [...this.#waiting].reverse();
      const call = this.#nextToOpen.pop()!;
      if (this.#waiting.delete(call)) this.#open(call);
    }
  }

  protected onHeaderBlock(
    streamId: number,
    endStream: boolean,
    bytes: Uint8Array,
    start: number,
    end: number,
  ): boolean {
    const head = this.#heads.read(this.decoder, bytes, start, end, this.limits.headerListBytesMax);
    if (head === HpackResult.Malformed) return this.connectionError(Http2ErrorCode.CompressionError, "header block");
    const tooLarge = head === HpackResult.ListTooLarge;
    const stream = this.streams.get(streamId);
    if (stream === undefined) {
      if (this.isIdle(streamId)) return this.connectionError(Http2ErrorCode.ProtocolError, "HEADERS on idle stream");
      return true;
    }
    if (stream.remoteEnded || tooLarge) {
      this.resetStream(stream, tooLarge ? Http2ErrorCode.EnhanceYourCalm : Http2ErrorCode.StreamClosed);
      return true;
    }
    this.budget.earn(2);
    if (endStream) stream.remoteEnded = true;
    // The cast is safe, because every stream on a client connection is a call that the client opened.
    (stream as GrpcClientCall).onHead(head, endStream);
    if (endStream) this.removeIfDone(stream);
    return !this.ended;
  }

  protected override onPeerSettings(): void {
    if (!this.#ready) {
      this.#ready = true;
      this.#events.onReady();
    }
    this.#openWaiting();
  }

  protected override onDrained(): void {
    this.#openWaiting();
  }

  protected onStreamRemoved(): void {
    if (this.#waiting.size > 0 && !this.#willOpenWaiting) {
      this.#willOpenWaiting = true;
      // Open waiting calls in a microtask, because the code that cancels one call may be about to cancel the waiting
      // calls too. Each would be sent and then reset, which servers treat as a flood.
      queueMicrotask(() => {
        this.#willOpenWaiting = false;
        this.#openWaiting();
      });
    }
    if (this.draining && this.streams.size === 0 && !this.ended) this.end();
  }

  protected isIdle(streamId: number): boolean {
    return (streamId & 1) === 0 || streamId >= this.#nextStreamId;
  }

  /**
   * Treats every closed stream as recently reset, so that its DATA frames never count as a flood. Thousands of calls
   * may be cancelled while their responses are in flight.
   */
  protected override wasReset(): boolean {
    return true;
  }

  protected get lastPeerStreamId(): number {
    return 0;
  }

  protected onPeerReset(_stream: Http2Stream, code: number): boolean {
    if (code === Http2ErrorCode.RefusedStream) this.refusedAtMs = this.clock.now();
    return true;
  }

  protected onPing(opaque: Uint8Array): boolean {
    this.writeFrame(pingFrame(opaque, true));
    return true;
  }

  protected onPingAck(): void {
    // Nothing to do: the keepalive already counts any received byte as a sign of life.
  }

  protected onGoAway(lastStreamId: number, code: number, debug: Uint8Array): void {
    const text = utf8Text(debug);
    const reason = `received GOAWAY with code ${code}${text === "" ? "" : `: ${text}`}`;
    if (code !== Http2ErrorCode.NoError) this.#goAwayError = reason;
    if (code === Http2ErrorCode.EnhanceYourCalm && text === "too_many_pings")
      this.nextKeepalive = { ...this.nextKeepalive, intervalMs: 2 * this.nextKeepalive.intervalMs };
    this.#startDraining(reason);
    for (const stream of this.streams.all()) {
      if (stream.id <= lastStreamId || stream.closed) continue;
      this.streams.delete(stream.id);
      stream.close();
      (stream as GrpcClientCall).onUnprocessed(reason);
    }
    this.onStreamRemoved();
  }

  #startDraining(reason: string): void {
    if (this.draining) return;
    this.draining = true;
    const waiting = [...this.#waiting];
    this.#waiting.clear();
    this.#nextToOpen = [];
    for (const call of waiting) call.onUnprocessed(reason);
    this.#events.onDraining(reason);
  }

  /** Lets open calls finish, then closes the connection. */
  drain(): void {
    this.#startDraining("the channel is closing");
    this.onStreamRemoved();
  }

  /** Fails all calls with `reason` and closes the connection. */
  close(reason: string): void {
    this.failure ??= reason;
    this.#startDraining(reason);
    this.end();
  }

  sendKeepalivePing(): void {
    this.writeFrame(pingFrame(PING, false));
  }

  wantsKeepalive(): boolean {
    return this.streams.size > 0 || this.#waiting.size > 0 || this.#permitWithoutStream;
  }

  onKeepaliveTimeout(): void {
    this.failure ??= "keepalive ping failed to receive ACK within timeout";
    this.destroy();
  }

  protected onConnectionError(code: Http2ErrorCode, reason: string): void {
    this.failure ??= `connection error: ${reason} (HTTP/2 error ${code})`;
  }

  protected override onLost(error: NodeJS.ErrnoException | undefined): void {
    const closed = error === undefined ? "EOF" : ERRNO_TEXTS[error.code ?? ""];
    const reason = closed ?? tlsErrorText(error!);
    // In TLS 1.3 the server checks the client's certificate after the client has finished its handshake, so an early
    // close probably means a rejection.
    const isRefusal = closed !== undefined && !this.#ready && "encrypted" in this.socket;
    const why = isRefusal ? CLOSED_AFTER_HANDSHAKE : this.#goAwayError;
    this.failure ??= `error reading from server: ${reason}${why === undefined ? "" : `, ${why}`}`;
  }

  protected onClosed(): void {
    this.#pinger.stop();
    const reason = this.failure ?? "closed";
    this.#startDraining(reason);
    this.#events.onClosed(reason);
  }
}
