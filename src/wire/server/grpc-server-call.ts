/**
 * The receiving half of a server-side gRPC call: request headers, deadline, and request messages (length prefixes,
 * gzip). The sending half is in grpc-server-reply.ts. Error messages are grpc-go's, because clients and tests match
 * them. A unary call allocates one object and usually nothing else.
 */
import { RETRY_WRITE_MESSAGE } from "../../base/errors/damage-refusal.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { NO_MEMORY } from "../../base/errors/memory-refusal.ts";
import type { DeadlineEntry } from "../grpc/deadlines.ts";
import { ENVELOPE_BYTES, isReassembled, MessageReader, type MessageSink } from "../grpc/format/envelope.ts";
import { type InflateOwner, InflateQueue } from "../grpc/inflate-queue.ts";
import { type ServerCall, SMALL_REQUEST_BYTES_MAX, type UnaryMethod } from "../grpc/server-call.ts";
import type { ConnectionInfo } from "../socket/connection-info.ts";
import { callRefusal } from "./call-refusal.ts";
import { GrpcServerReply, type ServerCallCarrier } from "./grpc-server-reply.ts";
import type { RequestHead } from "./request-head.ts";

const CARDINALITY = "cardinality violation";
/**
 * A request with fewer bytes buffered counts as just started. Such requests are rejected first when the clients' memory
 * budget (client-memory.ts) is nearly used up.
 */
const BEGINNING_BYTES = 16 << 10;

export class GrpcServerCall extends GrpcServerReply implements ServerCall, MessageSink, DeadlineEntry, InflateOwner {
  onMessage: ((message: Uint8Array) => void) | undefined;
  onHalfClose: (() => void) | undefined;
  deadlineMs: number | undefined;
  deadlineSlot = -1;
  deadlinePrevious: DeadlineEntry | undefined;
  deadlineNext: DeadlineEntry | undefined;
  receivingPaused = false;
  #reader: MessageReader | undefined;
  /** The request message of a unary call, kept until END_STREAM arrives. */
  #request: Uint8Array | undefined;
  /**
   * True if the unary request may be deferred for fairness (request-turns.ts): it is not small, and it was either
   * compressed or did not arrive whole in the call's last frame.
   */
  #takesTurn = false;
  #cancelTurn: (() => void) | undefined;
  /** For a server-streaming call: true once its single request message has arrived. */
  #requestSeen = false;
  /** The queue of pending messages. It is created for the first message that is compressed or deferred. */
  #inflates: InflateQueue | undefined;
  #halfClosed = false;
  #endCounted = false;
  /** This call's share of the connection's buffered request bytes. */
  #gathered = 0;
  /** The part of this call's buffered bytes that no handler has seen yet. */
  #arriving = 0;

  constructor(server: ServerCallCarrier, id: number, head: RequestHead) {
    super(server, id, head);
  }

  get waitingBytes(): number {
    return this.server.held.waitingBytes(this, this.head, this.#gathered);
  }

  get connection(): ConnectionInfo {
    return this.server.info;
  }

  metadata(key: string): string | undefined {
    return this.head.first(key);
  }

  afterCongestion(resume: () => void): void {
    this.server.held.replies.wait(this, resume);
  }

  /** Validates the request headers and, for a streaming method, invokes the handler. */
  start(): void {
    const head = this.head;
    const stats = head.stats;
    if (stats !== undefined) stats.started++;
    const route = head.route;
    // etcd serves gRPC over TLS through its HTTP handler, which adds CORS headers. Plaintext gRPC gets none.
    if (head.origin !== undefined && this.connection.tls !== undefined) {
      const headers = this.server.context.originHeaders?.(head.origin) ?? {};
      for (const [name, value] of Object.entries(headers)) this.setHeader(name, value);
    }
    if (!this.server.held.admits(head)) {
      this.#refuseForMemory();
      return;
    }
    if (head.countedBytes > 0) {
      this.gather(head.countedBytes);
      if (this.finished) return;
    }
    const { tracer } = this.server.context;
    if (tracer !== undefined && route !== undefined && head.timeoutError === undefined && head.method === "POST")
      this.span = tracer.call(head.path, this.server.info, (key) => head.first(key));
    if (
      head.timeoutMs >= 0 ||
      head.timeoutError !== undefined ||
      head.binaryError !== undefined ||
      route === undefined ||
      head.encoding !== "" ||
      head.method !== "POST"
    ) {
      if (!this.#admit()) return;
    }
    if (route?.kind === "stream") this.invokeCallback(() => route.open(this));
  }

  /** Runs the header checks that most calls skip, and starts the deadline. Returns false if the call was rejected. */
  #admit(): boolean {
    const head = this.head;
    const refusal = callRefusal(head, this.server.context.services);
    if (refusal !== undefined) {
      this.endWith(refusal.code, refusal.message, refusal.httpStatus);
      return false;
    }
    if (head.timeoutMs > 0) {
      this.deadlineMs = this.server.clock.now() + head.timeoutMs;
      this.server.context.deadlines.add(this);
    }
    return true;
  }

  onData(bytes: Uint8Array, start: number, end: number, last: boolean): void {
    if (this.finished) return;
    const length = end - start;
    let reader = this.#reader;
    if (
      reader === undefined &&
      length >= ENVELOPE_BYTES &&
      (bytes[start + 1]! << 24) + (bytes[start + 2]! << 16) + (bytes[start + 3]! << 8) + bytes[start + 4]! ===
        length - ENVELOPE_BYTES &&
      length - ENVELOPE_BYTES <= this.http2.limits.messageBytesMax
    ) {
      // Fast path: the frame holds exactly one message.
      this.#receive(bytes[start]!, bytes.subarray(start + ENVELOPE_BYTES, end), last);
    } else {
      if (reader === undefined) this.#reader = reader = new MessageReader(this.http2.limits.messageBytesMax);
      const before = reader.heldBytes;
      reader.push(bytes, start, end, this);
      if (this.finished) return;
      this.gather(reader.heldBytes - before, true);
    }
    if (!last) this.credit(length);
  }

  takeMessage(format: number, message: Uint8Array): boolean {
    if (this.#takesTurnOnStream(message.length)) return this.#enqueue(format, message);
    return this.#receive(format, message, false);
  }

  /**
   * True if a streaming call's message is large enough to go through the fairness scheduler (request-turns.ts). A unary
   * request goes through it later, at END_STREAM.
   */
  #takesTurnOnStream(bytes: number): boolean {
    return bytes > SMALL_REQUEST_BYTES_MAX && this.head.route!.kind === "stream";
  }

  inTurn(bytes: number, handOver: () => void): void {
    if (!this.#takesTurnOnStream(bytes)) {
      handOver();
      return;
    }
    const cancel = this.server.takeTurn(bytes, handOver);
    // Do not overwrite `#cancelTurn` with undefined. If `handOver` ran immediately, it may have queued the next message
    // and stored that message's cancel function.
    if (cancel !== undefined) this.#cancelTurn = cancel;
  }

  #receive(format: number, message: Uint8Array, last: boolean): boolean {
    if (format === 0 && (this.#inflates === undefined || this.#inflates.idle)) return this.#take(message, last);
    return this.#enqueue(format, message);
  }

  #enqueue(format: number, message: Uint8Array): boolean {
    this.#inflates ??= new InflateQueue(this, this.head.encoding, this.server.context.inflater);
    this.#inflates.push(format, message);
    return !this.finished;
  }

  refuseOversizedMessage(messageBytes: number): void {
    const max = this.http2.limits.messageBytesMax;
    this.refuse(GrpcCode.ResourceExhausted, `grpc: received message larger than max (${messageBytes} vs. ${max})`);
  }

  #take(message: Uint8Array, last: boolean): boolean {
    const head = this.head;
    head.stats!.messagesReceived++;
    this.server.context.metrics.grpcReceivedBytes += message.length;
    if (head.route!.kind === "unary") {
      // A second message is ignored, as grpc-go does.
      if (this.#request === undefined) {
        // The message may be a view of the shared read buffer. Copy it, unless the handler runs during this read or the
        // message has a buffer of its own.
        this.#request = last || isReassembled(message) ? message : message.slice();
        if (message.length > SMALL_REQUEST_BYTES_MAX) {
          this.#takesTurn = !last || this.#inflates !== undefined;
          this.gather(message.length, true);
        }
      }
      return !this.finished;
    }
    if (head.route!.clientStreams !== true) {
      if (this.#requestSeen) {
        this.refuse(
          GrpcCode.Internal,
          `${CARDINALITY}: received multiple request messages for non-client-streaming RPC`,
        );
        return false;
      }
      this.#requestSeen = true;
      if (message.length > SMALL_REQUEST_BYTES_MAX) this.gather(message.length);
      if (this.finished) return false;
    }
    if (this.onMessage !== undefined) {
      try {
        this.onMessage(message);
      } catch (error) {
        this.failWith(error);
      }
    }
    return !this.finished;
  }

  gather(bytes: number, isArriving = false): void {
    if (this.finished) return;
    const isBeginning = this.#gathered < BEGINNING_BYTES;
    this.#gathered += bytes;
    // The bytes that no handler has seen are a part of all buffered bytes. Decrease their count before the total and
    // increase it after the total, so that it never exceeds the total.
    if (isArriving && bytes < 0) this.#markArriving(bytes);
    this.server.held.gather(bytes);
    if (isArriving && bytes > 0) this.#markArriving(bytes);
    // Reject only a call that itself buffers many bytes. Otherwise memory used by other calls would fail a watch or
    // keep-alive stream on its next small message.
    if (bytes > 0 && this.#gathered > SMALL_REQUEST_BYTES_MAX && !this.server.held.takesMore(isBeginning))
      this.#refuseForMemory();
  }

  #markArriving(bytes: number): void {
    this.#arriving += bytes;
    this.server.account.markArriving(bytes);
  }

  /**
   * Rejects the call for lack of memory. A unary call's handler has not run yet, so the call gets an error on which
   * etcd's Go client retries even a write.
   */
  #refuseForMemory(): void {
    this.server.context.shedder?.onUnseenCall(this.server);
    this.refuse(GrpcCode.Unavailable, this.head.route?.kind === "unary" ? RETRY_WRITE_MESSAGE : NO_MEMORY.message);
  }

  takeInflated(message: Uint8Array): void {
    this.#take(message, this.#halfClosed);
  }

  onInflating(): void {
    this.pauseCredit();
  }

  onInflatedAll(): void {
    if (!this.receivingPaused) this.resumeCredit();
    if (this.#halfClosed) this.#deliverEnd();
  }

  onRemoteEnd(): void {
    if (this.finished) return;
    this.#halfClosed = true;
    if (this.#inflates === undefined || this.#inflates.idle) this.#deliverEnd();
  }

  #deliverEnd(): void {
    const route = this.head.route!;
    const reader = this.#reader;
    // Data after a unary call's request message is ignored. An incomplete length prefix counts as no message.
    if (reader?.incomplete && !reader.inPrefix && this.#request === undefined) {
      this.refuse(route.kind === "unary" ? GrpcCode.Unknown : GrpcCode.Internal, "unexpected EOF");
      return;
    }
    if (route.kind === "unary") {
      const request = this.#request;
      if (request === undefined) {
        this.refuse(GrpcCode.Unknown, "EOF");
        return;
      }
      this.#request = undefined;
      const { shedder } = this.server.context;
      if (shedder?.isOn === true && shedder.refuses(this, request)) return;
      if (this.#takesTurn) this.#handleInTurn(route, request);
      else this.#handle(route, request);
      return;
    }
    if (route.clientStreams !== true && !this.#requestSeen) {
      this.refuse(GrpcCode.Internal, `${CARDINALITY}: received no request message from non-client-streaming RPC`);
      return;
    }
    this.#countEndReceived();
    this.invokeCallback(this.onHalfClose);
  }

  /** Invokes the handler of a unary call that the shedder has held back. */
  begin(request: Uint8Array): void {
    const route = this.head.route!;
    if (route.kind === "unary") this.#handleInTurn(route, request);
  }

  #handleInTurn(route: UnaryMethod, request: Uint8Array): void {
    this.#cancelTurn = this.server.takeTurn(request.length, () => this.#handle(route, request));
  }

  #handle(route: UnaryMethod, request: Uint8Array): void {
    if (this.#arriving > 0) this.#markArriving(-this.#arriving);
    try {
      route.handle(this, request);
    } catch (error) {
      this.failWith(error);
    }
  }

  /**
   * Counts the end of a client stream as one received message in the metrics, as go-grpc-middleware does. This happens
   * once: at the half-close, or else when the call finishes.
   */
  #countEndReceived(): void {
    const { route, stats } = this.head;
    if (this.#endCounted || route?.kind !== "stream" || route.clientStreams !== true) return;
    this.#endCounted = true;
    stats!.messagesReceived++;
  }

  pauseReceiving(): void {
    this.receivingPaused = true;
    this.pauseCredit();
  }

  resumeReceiving(): void {
    this.receivingPaused = false;
    const inflates = this.#inflates;
    // Deliver queued messages later, because the caller does not expect callbacks from within resumeReceiving().
    if (inflates?.idle === false) this.server.clock.nextTurn(() => inflates.resume());
    else this.resumeCredit();
  }

  protected releaseRequests(): void {
    if (this.deadlineSlot >= 0) this.server.context.deadlines.remove(this);
    if (this.#arriving > 0) this.#markArriving(-this.#arriving);
    if (this.#gathered > 0) this.server.held.release(this.#gathered);
    this.#gathered = 0;
    this.#request = undefined;
    this.#cancelTurn?.();
    this.#inflates?.close();
    if (this.head.stats !== undefined) this.#countEndReceived();
  }
}
