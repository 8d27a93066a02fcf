/**
 * The answering half of a gRPC call on the server's side: headers, messages, trailers, and the ends that a call can
 * come to. The requests are the business of grpc-server-call.ts, its one subclass: a unary call costs one object.
 */
import { EtcdError } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import { GRPC_CONTENT_TYPE } from "../../../codec/grpc/content-type.ts";
import { ENVELOPE_BYTES } from "../../../codec/grpc/envelope.ts";
import { encodeStatusMessage, headerText } from "../../../codec/grpc/status.ts";
import { Http2ErrorCode } from "../../../codec/http2/frame.ts";
import type { Span } from "../../tracing/span.ts";
import { endCallSpan } from "../../tracing/tracer.ts";
import { LentMemory } from "../grpc/lent-memory.ts";
import { queueMessage, writeMessage, writeRun } from "../grpc/message-writer.ts";
import { replyWeight } from "../grpc/unsent-replies.ts";
import { Http2Stream } from "../http2/http2-stream.ts";
import type { Charge } from "../socket/charge.ts";
import type { RequestHead } from "./request-head.ts";
import type { ServerConnection } from "./server-connection.ts";

/**
 * Runs that wait, however short. Events that come one by one would make 1400 of them, with 400 kB of objects, before
 * their bytes are too many.
 */
const QUEUED_RUNS_MAX = 64;

/**
 * For a call that fails within a message. gRPC clients take CANCEL as final. They resume a watch after INTERNAL_ERROR,
 * and repeat a call after REFUSED_STREAM, which is safe only for one that changes nothing.
 */
function resetCode(path: string): Http2ErrorCode {
  return path === "/etcdserverpb.KV/Range" ? Http2ErrorCode.RefusedStream : Http2ErrorCode.InternalError;
}

export abstract class GrpcServerReply extends Http2Stream {
  readonly server: ServerConnection;
  readonly head: RequestHead;
  onCancel: (() => void) | undefined;
  onFinish: (() => void) | undefined;
  onDrain: (() => void) | undefined;
  /** True once the call ended in any way. */
  finished: boolean;
  cancelled: boolean;
  span: Span | undefined;
  #headersSent: boolean;
  #wantsDrain: boolean;
  /** Bytes still to come of the message begun by `beginMessage`. */
  #messageLeft: number;
  #extraHeaders: string[] | undefined;
  /** What ends the call; undefined stands for OK. */
  #trailers: string[] | undefined;
  #lent: LentMemory | undefined;
  /** By the pace of its connection. */
  #isHeld: boolean;
  readonly #startedMs: number;

  constructor(server: ServerConnection, id: number, head: RequestHead) {
    super(server, id);
    this.server = server;
    this.head = head;
    this.onCancel = undefined;
    this.onFinish = undefined;
    this.onDrain = undefined;
    this.finished = false;
    this.cancelled = false;
    this.span = undefined;
    this.#headersSent = false;
    this.#wantsDrain = false;
    this.#messageLeft = 0;
    this.#extraHeaders = undefined;
    this.#trailers = undefined;
    this.#lent = undefined;
    this.#isHeld = false;
    this.#startedMs = server.context.metrics.measuresHandling ? server.clock.now() : 0;
  }

  /** The call is over: gives back what its requests hold. */
  protected abstract releaseRequests(): void;

  get method(): string {
    return this.head.path;
  }

  get bufferedBytes(): number {
    return this.queuedBytes;
  }

  get roomBytes(): number {
    return Math.max(0, this.http2.limits.sendHighWaterBytes - this.queuedBytes);
  }

  get charge(): Charge {
    return this.server.held.chargeOf(this);
  }

  get isCongested(): boolean {
    return this.server.held.isCongested;
  }

  /** Extra response metadata; before the first send only. */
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
    return this.#hasRoom();
  }

  sendRun(run: Uint8Array, messages: number, repeatedEvents = 0): boolean {
    if (this.finished) return true;
    if (!this.#headersSent) this.#writeHeaders();
    this.#countSent(run.length - messages * ENVELOPE_BYTES, messages);
    // The first run is the reply to a watch's creation, and starts the pace.
    const { pace } = this.server;
    if (repeatedEvents > 0 && !this.#isHeld) this.#isHeld = !pace.count(repeatedEvents, () => this.#resume());
    writeRun(this, run, messages);
    if (this.queuedParts < QUEUED_RUNS_MAX) return this.#hasRoom();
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
    writeMessage(this, parts, bytes, false);
  }

  #hasRoom(): boolean {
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
    return this.#hasRoom();
  }

  continueMessage(...parts: Uint8Array[]): boolean {
    if (this.finished) return true;
    for (let i = 0; i < parts.length; i++) {
      this.#messageLeft -= parts[i]!.length;
      this.enqueue(parts[i]!);
    }
    if (this.#messageLeft < 0) {
      this.#messageLeft = 0;
      throw new RangeError("continueMessage: more bytes than beginMessage announced");
    }
    this.http2.schedule(this);
    return this.#hasRoom();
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
      // A stream that ends without a message.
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

  /** Fails the call for what its client sent, or for its deadline: ways to free its place without a reset. */
  refuse(code: GrpcCode, message: string): void {
    if (this.finished) return;
    this.interrupt(code, message);
    this.server.countCutShort();
  }

  /** Fails the call on behalf of the transport: the handler did not end it, so it is told. */
  interrupt(code: GrpcCode, message: string): void {
    if (this.finished) return;
    this.endWith(code, message, 200);
    this.#tellCancelled();
  }

  /** Ends the call; the HTTP status counts when nothing was sent yet. */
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
      // Half a message is out: only a reset can end this truthfully.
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
    // The handler of a call that failed may still be filling a part.
    if (trailers === undefined) this.#lent?.finish();
    if (this.remoteEnded) {
      server.streamLocallyEnded(this);
    } else {
      // The client need not send the rest (RFC 9113 section 8.1).
      this.localEnded = true;
      server.abandonStream(this, Http2ErrorCode.NoError);
    }
  }

  protected onQueueShrunk(): void {
    if (!this.#wantsDrain || this.#isHeld || this.queuedBytes * 4 > this.http2.limits.sendHighWaterBytes) return;
    this.#wantsDrain = false;
    if (!this.finished) this.tell(this.onDrain);
  }

  // ---- ends ---------------------------------------------------------------------------------------------------------

  /** The call is over for the handler: counts it and gives back what it holds. */
  #finish(code: GrpcCode, message: string): void {
    this.finished = true;
    this.onFinish?.();
    if (this.span !== undefined) endCallSpan(this.span, code, message);
    this.releaseRequests();
    const stats = this.head.stats;
    if (stats === undefined) return;
    // Go's middleware counts the reply of a unary call that has none too.
    if (code !== GrpcCode.OK && this.head.route!.kind === "unary") stats.messagesSent++;
    stats.handledByCode[code]!++;
    if (this.server.context.metrics.measuresHandling) {
      stats.observeHandling((this.server.clock.now() - this.#startedMs) / 1000);
    }
  }

  /** Calls the handler back; what it throws fails the call. */
  protected tell(callback: (() => void) | undefined): void {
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
    this.#tellCancelled();
  }

  #tellCancelled(): void {
    this.cancelled = true;
    const onCancel = this.onCancel;
    this.onCancel = undefined;
    onCancel?.();
  }

  onDeadline(): void {
    if (this.finished) return;
    // The client's own timer says the same at the same moment; whichever it hears first, the status is equal.
    if (this.hasQueue || this.#messageLeft > 0) {
      this.http2.abandonStream(this, Http2ErrorCode.Cancel);
      this.#cancel(GrpcCode.DeadlineExceeded, "context deadline exceeded");
      this.server.countCutShort();
      return;
    }
    this.refuse(GrpcCode.DeadlineExceeded, "context deadline exceeded");
  }
}
