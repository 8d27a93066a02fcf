/**
 * An in-process gRPC call for the JSON gateway. It passes messages to a server method, and synchronously hands the
 * method's responses to a receiver. Memory that is *charged* to the call counts against the clients' memory budget
 * (charge.ts).
 */
import { totalLength } from "../../../base/bytes.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import type { Clock, Timer } from "../../../base/io/clock.ts";
import { uninitializedBuffer } from "../../../base/platform.ts";
import type { CallMeter } from "../../../wire/grpc/call-meter.ts";
import { forEachMessage } from "../../../wire/grpc/format/envelope.ts";
import type { GrpcMethod, ServerCall } from "../../../wire/grpc/server-call.ts";
import type { TransportMetrics } from "../../../wire/server/transport-metrics.ts";
import type { Charge } from "../../../wire/socket/charge.ts";
import type { ConnectionInfo } from "../../../wire/socket/connection-info.ts";
import type { Span } from "../../../wire/tracing/span.ts";
import { endCallSpan, type Tracer } from "../../../wire/tracing/tracer.ts";
import { ArrivingMessage } from "./arriving-message.ts";
import { gatewayMetadata } from "./gateway-metadata.ts";

export interface GatewayFailure {
  readonly code: GrpcCode;
  readonly message: string;
}

/** Receives the responses of a {@link GatewayCall}. */
export interface GatewayReceiver {
  /**
   * Receives one response message, in parts. Returns the number of bytes that the receiver buffers until its client
   * reads them. Unless the call is unary, the receiver later passes that number to {@link GatewayCall.taken}.
   */
  message(parts: readonly Uint8Array[]): number;
  readonly canStreamResponse: boolean;
  /**
   * Called instead of `message` for a large unary response, which is produced as fast as it is read. The message is
   * aborted if the call finishes before it is complete.
   */
  streamResponse(message: ArrivingMessage): void;
  /** Called once, when the call finishes. `failure` is undefined on success. */
  end(failure: GatewayFailure | undefined): void;
}

/** When this many response bytes are buffered for the client, the method is asked to pause. */
const HIGH_WATER_BYTES = 1024 * 1024;

export const CANCELED: GatewayFailure = { code: GrpcCode.Canceled, message: "context canceled" };
export const EXPIRED: GatewayFailure = { code: GrpcCode.DeadlineExceeded, message: "context deadline exceeded" };

export class GatewayCall implements ServerCall {
  readonly method: string;
  readonly connection: ConnectionInfo;
  readonly gatewayConnection: ConnectionInfo;
  readonly charge: Charge;
  /**
   * Always false, because a call never has to wait for other responses on its connection. HTTP/1.1 has one response at
   * a time, and HTTP/2 responses do not block each other.
   */
  readonly isCongested: boolean = false;
  deadlineMs: number | undefined;
  cancelled = false;
  readonly span: Span | undefined;
  meter: CallMeter | undefined;
  onMessage: ((message: Uint8Array) => void) | undefined;
  onHalfClose: (() => void) | undefined;
  onCancel: (() => void) | undefined;
  onFinish: (() => void) | undefined;
  onDrain: (() => void) | undefined;
  bufferedBytes = 0;
  readonly #header: (name: string) => string | undefined;
  readonly #receiver: GatewayReceiver;
  readonly #metrics: TransportMetrics;
  readonly #clock: Clock;
  readonly #startedMs: number;
  #timer: Timer | undefined;
  /**
   * The chunks so far of a message that is sent incrementally. A short message is buffered until it is complete, so
   * that an error response can still replace it.
   */
  readonly #gathered: Uint8Array[] = [];
  #missingBytes = 0;
  #long: ArrivingMessage | undefined;
  /** The portion of `bufferedBytes` that is charged through `share()` instead of to this call alone. */
  #sharedBytes = 0;
  #wantsDrain = false;
  #finished = false;
  #isUnary = false;
  #paused = false;
  #onResume: (() => void) | undefined;

  constructor(options: {
    method: string;
    connection: ConnectionInfo;
    charge: Charge;
    header: (name: string) => string | undefined;
    receiverOf: (call: GatewayCall) => GatewayReceiver;
    metrics: TransportMetrics;
    clock: Clock;
    deadlineMs: number | undefined;
    tracer: Tracer | undefined;
  }) {
    const { clock, deadlineMs } = options;
    this.method = options.method;
    // Hide the client's TLS state: a certificate's common name authenticates gRPC clients only.
    this.connection = { ...options.connection, tls: undefined };
    this.gatewayConnection = options.connection;
    this.charge = options.charge;
    this.deadlineMs = deadlineMs;
    this.span = options.tracer?.call(options.method, options.connection, (key) => gatewayMetadata(options.header, key));
    this.#header = options.header;
    this.#receiver = options.receiverOf(this);
    this.#metrics = options.metrics;
    this.#clock = clock;
    this.#startedMs = clock.now();
    this.#metrics.method(this.method).started++;
    if (deadlineMs !== undefined)
      this.#timer = clock.setTimer(deadlineMs - this.#startedMs, () => this.refuse(EXPIRED));
  }

  get finished(): boolean {
    return this.#finished;
  }

  metadata(key: string): string | undefined {
    return gatewayMetadata(this.#header, key);
  }

  // ---- Methods that the gateway calls ----

  /** Passes the request to a unary method. */
  handle(method: GrpcMethod & { kind: "unary" }, message: Uint8Array): void {
    this.#isUnary = true;
    this.#countReceived(message);
    method.handle(this, message);
  }

  /** Passes one message of the client's stream to the method. */
  deliver(message: Uint8Array): void {
    if (this.#finished) return;
    this.#countReceived(message);
    this.onMessage?.(message);
  }

  halfClose(): void {
    if (!this.#finished) this.onHalfClose?.();
  }

  /** Cancels the call because the client has disconnected. */
  cancel(): void {
    if (!this.#finished) this.#cancel(CANCELED.code, CANCELED.message);
  }

  /** Fails the call from outside its method. The method sees a cancellation, so that it releases its resources. */
  refuse({ code, message }: GatewayFailure): void {
    if (this.#finished) return;
    this.#cancel(code, message);
    this.#receiver.end({ code, message });
  }

  #cancel(code: GrpcCode, message: string): void {
    this.#finish(code, message);
    this.cancelled = true;
    this.onCancel?.();
    this.resumeReceiving();
  }

  /** Reports that the client has read bytes that {@link GatewayReceiver.message} buffered. */
  taken(bytes: number): void {
    this.bufferedBytes -= bytes;
    this.#countUnsent();
    if (!this.#wantsDrain || this.bufferedBytes * 4 > HIGH_WATER_BYTES || this.#finished) return;
    this.#wantsDrain = false;
    this.onDrain?.();
  }

  /**
   * Charges a message that the receiver must queue unconverted, until the returned function is called. Its parts are
   * charged once across all calls, because all watchers of a large revision share the same buffers.
   */
  share(parts: readonly Uint8Array[]): () => void {
    const bytes = totalLength(parts);
    this.#sharedBytes += bytes;
    const unshare = this.charge.share(parts, this.bufferedBytes + bytes);
    return () => {
      unshare();
      this.#sharedBytes -= bytes;
      this.#countUnsent();
    };
  }

  #countUnsent(comingBytes = 0): void {
    this.charge.set("unsent", this.bufferedBytes - this.#sharedBytes + comingBytes);
  }

  /** Resolves when the method is ready to receive more messages. */
  async receiving(): Promise<void> {
    if (!this.#paused) return;
    await new Promise<void>((resolve) => {
      this.#onResume = resolve;
    });
  }

  #countReceived(message: Uint8Array): void {
    this.#metrics.method(this.method).messagesReceived++;
    this.#metrics.grpcReceivedBytes += message.length;
  }

  #countSent(bytes: number): void {
    this.#metrics.grpcSentBytes += bytes;
    this.meter?.sent(bytes);
  }

  #finish(code: GrpcCode, message: string): void {
    this.#finished = true;
    this.onFinish?.();
    this.meter?.finished();
    if (this.span !== undefined) endCallSpan(this.span, code, message);
    this.#timer?.cancel();
    this.#long?.abort(message);
    const stats = this.#metrics.method(this.method);
    if (code !== GrpcCode.OK && this.#isUnary && this.#long === undefined) stats.messagesSent++;
    stats.handledByCode[code]!++;
    if (this.#metrics.measuresHandling) stats.observeHandling((this.#clock.now() - this.#startedMs) / 1000);
  }

  // ---- The ServerCall interface, which the gRPC method calls ----

  send(...parts: Uint8Array[]): boolean {
    return this.#finished || this.#handOver(parts);
  }

  #handOver(parts: readonly Uint8Array[]): boolean {
    this.#metrics.method(this.method).messagesSent++;
    this.#countSent(totalLength(parts));
    return this.#buffer(this.#receiver.message(parts));
  }

  /** Counts bytes as buffered. Returns false if the method should wait for onDrain. */
  #buffer(bytes: number): boolean {
    this.bufferedBytes += bytes;
    this.#countUnsent();
    // A buffered unary response is not written until the call finishes, so waiting for a drain would hang.
    if (this.bufferedBytes < HIGH_WATER_BYTES || (this.#isUnary && this.#long === undefined)) return true;
    this.#wantsDrain = true;
    return false;
  }

  get freeSendBytes(): number {
    return Math.max(0, HIGH_WATER_BYTES - this.bufferedBytes);
  }

  afterCongestion(resume: () => void): void {
    this.#clock.nextTurn(resume);
  }

  sendRun(run: Uint8Array): boolean {
    let canSendMore = true;
    forEachMessage(run, (message) => {
      canSendMore = this.send(message.slice());
    });
    return canSendMore;
  }

  beginMessage(messageBytes: number): boolean {
    if (this.#finished) return true;
    if (messageBytes > HIGH_WATER_BYTES && this.#receiver.canStreamResponse) {
      this.#metrics.method(this.method).messagesSent++;
      this.#long = new ArrivingMessage(messageBytes, (bytes) => this.taken(bytes));
      this.#receiver.streamResponse(this.#long);
      return true;
    }
    this.#missingBytes = messageBytes;
    // Charge the message before it is built. With HTTP/1.0, even a very large response is buffered whole.
    this.#countUnsent(messageBytes);
    return messageBytes > 0 || this.#handOver([]);
  }

  continueMessage(...parts: Uint8Array[]): boolean {
    if (this.#finished) return true;
    const bytes = totalLength(parts);
    // Ignore empty parts, which may still arrive after the message is complete.
    if (this.#long === undefined) return bytes === 0 ? this.#buffer(0) : this.#gather(parts, bytes);
    this.#countSent(bytes);
    for (const part of parts) this.#long.add(part);
    return this.#buffer(bytes);
  }

  #gather(parts: readonly Uint8Array[], bytes: number): boolean {
    this.#gathered.push(...parts);
    this.#missingBytes -= bytes;
    return this.#missingBytes > 0 || this.#handOver(this.#gathered.splice(0));
  }

  /** Always allocates a new buffer, because the receiver may retain it. */
  lend(bytes: number): Uint8Array {
    return new Uint8Array(uninitializedBuffer(bytes));
  }

  reply(...parts: Uint8Array[]): void {
    this.send(...parts);
    this.end();
  }

  end(): void {
    if (this.#finished) return;
    this.#finish(GrpcCode.OK, "");
    this.resumeReceiving();
    this.#receiver.end(undefined);
  }

  fail(error: GatewayFailure): void {
    if (this.#finished) return;
    this.#finish(error.code, error.message);
    this.resumeReceiving();
    this.#receiver.end({ code: error.code, message: error.message });
  }

  pauseReceiving(): void {
    this.#paused = true;
  }

  resumeReceiving(): void {
    this.#paused = false;
    const resume = this.#onResume;
    this.#onResume = undefined;
    resume?.();
  }
}
