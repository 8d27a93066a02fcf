/**
 * The sending half of a server-side gRPC call: response headers, messages, trailers, and the ways a call can finish.
 * Its only subclass, in grpc-server-call.ts, handles the requests, so that a unary call allocates a single object.
 */
import { EtcdError } from "../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { CallMeter } from "../grpc/call-meter.ts";
import { GRPC_CONTENT_TYPE } from "../grpc/format/content-type.ts";
import { ENVELOPE_BYTES } from "../grpc/format/envelope.ts";
import { encodeStatusMessage, headerText } from "../grpc/format/status.ts";
import { LentMemory } from "../grpc/lent-memory.ts";
import { queueMessage, writeMessage, writeRun } from "../grpc/message-writer.ts";
import { replyWeight } from "../grpc/unsent-replies.ts";
import type { FanOutPace } from "../http2/fan-out-pace.ts";
import { Http2ErrorCode } from "../http2/format/frame.ts";
import type { PreparedBlock } from "../http2/format/hpack-encoder.ts";
import { Http2Stream } from "../http2/http2-stream.ts";
import type { Charge } from "../socket/charge.ts";
import type { MemoryAccount } from "../socket/memory-account.ts";
import type { Span } from "../tracing/span.ts";
import { endCallSpan } from "../tracing/tracer.ts";
import type { SheddableConnection } from "./client-shedder.ts";
import type { ServerConnectionContext } from "./connection-context.ts";
import type { HeldMemory } from "./held-memory.ts";
import type { RequestHead } from "./request-head.ts";

/**
 * Back-pressure starts at this many queued message batches (see `sendRun`), however small they are. Watch events sent
 * one by one would otherwise queue 1400 batches, with 400 kB of objects, before reaching the byte limit.
 */
const QUEUED_RUNS_MAX = 64;

/**
 * The RST_STREAM code for a call that fails in the middle of a message. gRPC clients treat CANCEL as final. They resume
 * a watch after INTERNAL_ERROR, and retry a call after REFUSED_STREAM, which is safe only for a read.
 */
function resetCode(path: string): Http2ErrorCode {
  return path === "/etcdserverpb.KV/Range" ? Http2ErrorCode.RefusedStream : Http2ErrorCode.InternalError;
}

/** What a call needs of its connection, which it also passes to the shedder. */
export interface ServerCallCarrier extends SheddableConnection {
  readonly clock: Clock;
  readonly context: ServerConnectionContext;
  readonly account: MemoryAccount;
  readonly held: HeldMemory;
  readonly pace: FanOutPace;
  readonly replyHeaders: PreparedBlock;
  readonly okTrailers: PreparedBlock;
  /** False if the header list exceeds the client's limit. */
  fitsPeer(fields: readonly string[]): boolean;
  /** Counts a call that the client aborted. Returns false if the connection was closed for too many of them. */
  countAbortedCall(): boolean;
  /** Schedules `handle` for a request of this size. Unless it runs immediately, returns a function that cancels it. */
  takeTurn(bytes: number, handle: () => void): (() => void) | undefined;
}

export abstract class GrpcServerReply extends Http2Stream {
  readonly server: ServerCallCarrier;
  readonly head: RequestHead;
  onCancel: (() => void) | undefined;
  onFinish: (() => void) | undefined;
  onDrain: (() => void) | undefined;
  /** True once the call has finished, for any reason. */
  finished = false;
  cancelled = false;
  span: Span | undefined;
  meter: CallMeter | undefined;
  #headersSent = false;
  #wantsDrain = false;
  /** Remaining bytes of the message that `beginMessage` started. */
  #messageLeft = 0;
  #extraHeaders: string[] | undefined;
  /** The trailers that end the call. Undefined means status OK. */
  #trailers: string[] | undefined;
  #lent: LentMemory | undefined;
  /** True while this stream's watch events are held back because the client is overloaded (fan-out-pace.ts). */
  #isHeld = false;
  readonly #startedMs: number;

  constructor(server: ServerCallCarrier, id: number, head: RequestHead) {
    super(server, id);
    this.server = server;
    this.head = head;
    this.#startedMs = server.context.metrics.measuresHandling ? server.clock.now() : 0;
  }

  /** Releases the memory and the deadline of the receiving half. Called when the call finishes. */
  protected abstract releaseRequests(): void;

  get method(): string {
    return this.head.path;
  }

  get hasResponded(): boolean {
    return this.#headersSent;
  }

  get bufferedBytes(): number {
    return this.queuedBytes;
  }

  get freeSendBytes(): number {
    return Math.max(0, this.http2.limits.sendHighWaterBytes - this.queuedBytes);
  }

  get charge(): Charge {
    return this.server.held.chargeOf(this);
  }

  get isCongested(): boolean {
    return this.server.held.isCongested;
  }

  /** Adds response metadata. Has no effect after the first message was sent. */
  setHeader(key: string, value: string): void {
    if (this.#headersSent || this.finished) return;
    this.#extraHeaders ??= [];
    this.#extraHeaders.push(key, headerText(value));
  }

  #writeHeaders(): void {
    this.#headersSent = true;
    const server = this.server;
    const extra = this.#extraHeaders;
    const { replyType } = this.head;
    const block =
      extra === undefined && replyType === GRPC_CONTENT_TYPE
        ? server.encoder.encodePrepared(server.replyHeaders)
        : server.encoder.encode([":status", "200", "content-type", replyType, ...(extra ?? [])]);
    server.writeHeaderBlock(this.id, block, false);
  }

  #countSent(bytes: number, messages: number): void {
    this.head.stats!.messagesSent += messages;
    this.server.context.metrics.grpcSentBytes += bytes;
  }

  send(...parts: Uint8Array[]): boolean {
    if (this.finished) return true;
    this.#sendMessage(parts);
    return this.#hasSpace();
  }

  sendRun(run: Uint8Array, messages: number, repeatedEvents = 0): boolean {
    if (this.finished) return true;
    if (!this.#headersSent) this.#writeHeaders();
    this.#countSent(run.length - messages * ENVELOPE_BYTES, messages);
    this.meter?.sent(run.length);
    // Access `pace` even without repeated events. The first access creates the connection's pacer (fan-out-pace.ts),
    // which sends a PING to measure the round-trip time. This happens before any events, because the first batch is a
    // watch's creation response.
    const { pace } = this.server;
    if (repeatedEvents > 0 && !this.#isHeld) this.#isHeld = !pace.count(repeatedEvents, () => this.#resume());
    writeRun(this, run, messages);
    if (this.queuedParts < QUEUED_RUNS_MAX) return this.#hasSpace();
    this.#wantsDrain = true;
    return false;
  }

  #resume(): void {
    this.#isHeld = false;
    this.onQueueShrunk();
  }

  #sendMessage(parts: Uint8Array[]): void {
    let bytes = 0;
    for (let i = 0; i < parts.length; i++) bytes += parts[i]!.length;
    if (!this.#headersSent) this.#writeHeaders();
    this.#countSent(bytes, 1);
    this.meter?.sent(bytes);
    writeMessage(this, parts, bytes, false);
  }

  #hasSpace(): boolean {
    if (this.queuedBytes < this.http2.limits.sendHighWaterBytes && !this.#isHeld) return true;
    this.#wantsDrain = true;
    return false;
  }

  beginMessage(messageBytes: number): boolean {
    if (this.finished) return true;
    if (!this.#headersSent) this.#writeHeaders();
    this.#countSent(messageBytes, 1);
    this.#messageLeft = messageBytes;
    queueMessage(this, [], messageBytes);
    this.http2.schedule(this);
    return this.#hasSpace();
  }

  continueMessage(...parts: Uint8Array[]): boolean {
    if (this.finished) return true;
    const leftBefore = this.#messageLeft;
    for (let i = 0; i < parts.length; i++) {
      this.#messageLeft -= parts[i]!.length;
      this.enqueue(parts[i]!);
    }
    this.meter?.sent(leftBefore - this.#messageLeft);
    if (this.#messageLeft < 0) {
      this.#messageLeft = 0;
      throw new RangeError("continueMessage: more bytes than beginMessage announced");
    }
    this.http2.schedule(this);
    return this.#hasSpace();
  }

  lend(bytes: number): Uint8Array {
    this.#lent ??= new LentMemory(this, this.server.context.replyMemory);
    return this.#lent.take(bytes);
  }

  reply(...parts: Uint8Array[]): void {
    if (this.finished) return;
    this.#sendMessage(parts);
    this.end();
  }

  end(): void {
    if (this.finished) return;
    if (this.#messageLeft > 0) throw new RangeError("end: the message begun is not complete");
    if (!this.#headersSent) {
      // No message was sent, so the response is trailers-only.
      this.endWith(GrpcCode.OK, "", 200);
      return;
    }
    this.#finish(GrpcCode.OK, "");
    this.#endSending();
  }

  fail(error: { readonly code: GrpcCode; readonly message: string }): void {
    if (this.finished) return;
    this.endWith(error.code, error.message, 200);
  }

  /**
   * Fails the call because of what the client sent, or because of its deadline. Both free a stream slot without
   * RST_STREAM, so they count against the client's rate limit on stream resets.
   */
  refuse(code: GrpcCode, message: string): void {
    if (this.finished) return;
    this.interrupt(code, message);
    this.server.countAbortedCall();
  }

  /** Fails the call on behalf of the transport, and notifies the handler through `onCancel`. */
  interrupt(code: GrpcCode, message: string): void {
    if (this.finished) return;
    this.endWith(code, message, 200);
    this.#notifyCancelled();
  }

  /** Finishes the call with a gRPC status. `httpStatus` is used only if no headers were sent yet. */
  protected endWith(code: GrpcCode, message: string, httpStatus: number): void {
    const status = ["grpc-status", String(code), "grpc-message", encodeStatusMessage(message)];
    this.#finish(code, message);
    if (!this.#headersSent) {
      const fields = [":status", String(httpStatus), "content-type", this.head.replyType];
      if (this.#extraHeaders !== undefined) fields.push(...this.#extraHeaders);
      this.#trailers = [...fields, ...status];
    } else {
      this.#trailers = status;
    }
    if (this.#messageLeft > 0) {
      // Part of a message was already sent, so only a stream reset can signal the failure.
      this.http2.abandonStream(this, resetCode(this.head.path));
      return;
    }
    this.#endSending();
  }

  #endSending(): void {
    if (!this.hasQueue) {
      this.writeEnd();
      return;
    }
    if (this.head.route?.kind === "unary") this.server.held.replies.add(this, replyWeight(this));
    this.queueEnd();
    this.http2.schedule(this);
  }

  protected writeEnd(): void {
    const server = this.server;
    const trailers = this.#trailers;
    if (trailers !== undefined && !server.fitsPeer(trailers)) {
      this.localEnded = true;
      server.abandonStream(this, Http2ErrorCode.InternalError);
      return;
    }
    const block =
      trailers === undefined ? server.encoder.encodePrepared(server.okTrailers) : server.encoder.encode(trailers);
    server.writeHeaderBlock(this.id, block, true);
    // Recycle pooled buffers only on success: a failed call's handler may still be writing into one.
    if (trailers === undefined) this.#lent?.finish();
    if (this.remoteEnded) {
      server.streamLocallyEnded(this);
    } else {
      // Tell the client to stop sending the rest of its request (RFC 9113 section 8.1).
      this.localEnded = true;
      server.abandonStream(this, Http2ErrorCode.NoError);
    }
  }

  protected onQueueShrunk(): void {
    if (!this.#wantsDrain || this.#isHeld || this.queuedBytes * 4 > this.http2.limits.sendHighWaterBytes) return;
    this.#wantsDrain = false;
    if (!this.finished) this.invokeCallback(this.onDrain);
  }

  // ---- finishing a call ---------------------------------------------------------------------------------------------

  /** Marks the call as finished for the handler, releases its memory, and updates the metrics. */
  #finish(code: GrpcCode, message: string): void {
    this.finished = true;
    this.onFinish?.();
    this.meter?.finished();
    if (this.span !== undefined) endCallSpan(this.span, code, message);
    this.releaseRequests();
    const stats = this.head.stats;
    if (stats === undefined) return;
    // go-grpc-middleware counts a sent message even for a failed unary call.
    if (code !== GrpcCode.OK && this.head.route!.kind === "unary") stats.messagesSent++;
    stats.handledByCode[code]!++;
    if (this.server.context.metrics.measuresHandling) {
      stats.observeHandling((this.server.clock.now() - this.#startedMs) / 1000);
    }
  }

  /** Invokes one of the handler's callbacks. An exception from the callback fails the call. */
  protected invokeCallback(callback: (() => void) | undefined): void {
    try {
      callback?.();
    } catch (error) {
      this.failWith(error);
    }
  }

  /** Ends a call whose handler threw. */
  protected failWith(error: unknown): void {
    if (error instanceof EtcdError) {
      this.interrupt(error.code, error.message);
      return;
    }
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error);
    this.server.context.logger.error("gRPC handler failed", { method: this.method, error: text });
    this.interrupt(GrpcCode.Internal, "internal error");
  }

  protected override onClosed(): void {
    this.server.held.closed(this, this.head);
  }

  onAborted(): void {
    if (this.finished) return;
    this.#cancel(GrpcCode.Canceled, "context canceled");
  }

  #cancel(code: GrpcCode, message: string): void {
    this.#finish(code, message);
    this.#notifyCancelled();
  }

  #notifyCancelled(): void {
    this.cancelled = true;
    const onCancel = this.onCancel;
    this.onCancel = undefined;
    onCancel?.();
  }

  onDeadline(): void {
    if (this.finished) return;
    // The client's own timer fires at the same moment, so it sees DeadlineExceeded whether or not the reset arrives
    // first.
    if (this.hasQueue || this.#messageLeft > 0) {
      this.http2.abandonStream(this, Http2ErrorCode.Cancel);
      this.#cancel(GrpcCode.DeadlineExceeded, "context deadline exceeded");
      this.server.countAbortedCall();
      return;
    }
    this.refuse(GrpcCode.DeadlineExceeded, "context deadline exceeded");
  }
}
