/**
 * A gRPC call without a connection: feeds a method of the server with messages and hands what it answers to a receiver,
 * in the same turn.
 */
import { totalLength } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import { unfilledBuffer } from "../../base/platform.ts";
import { forEachMessage } from "../../codec/grpc/envelope.ts";
import type { Clock, Timer } from "../../io/clock.ts";
import type { Span } from "../../net/tracing/span.ts";
import { endCallSpan, type Tracer } from "../../net/tracing/tracer.ts";
import type { GrpcMethod, ServerCall } from "../../net/transport/grpc/server-call.ts";
import type { TransportMetrics } from "../../net/transport/server/transport-metrics.ts";
import type { Charge } from "../../net/transport/socket/charge.ts";
import type { ConnectionInfo } from "../../net/transport/socket/connection-info.ts";
import { ArrivingMessage } from "./arriving-message.ts";
import { gatewayMetadata } from "./gateway-metadata.ts";

export interface GatewayFailure {
  readonly code: GrpcCode;
  readonly message: string;
}

/** Who gets the answers. */
export interface GatewayReceiver {
  /**
   * One message, in parts. Returns bytes that the receiver keeps until its client takes them; unless the call is unary,
   * it calls {@link GatewayCall.taken} with them later.
   */
  message(parts: readonly Uint8Array[]): number;
  readonly takesLongAnswer: boolean;
  /**
   * In place of `message`: the answer of a unary call, made as fast as it is read. It is broken off if the call ends
   * before.
   */
  longAnswer(message: ArrivingMessage): void;
  /** The call is over; undefined means OK. Called once. */
  end(failure: GatewayFailure | undefined): void;
}

/** Bytes of answers that may wait for the client before the method is asked to pause. */
const HIGH_WATER_BYTES = 1024 * 1024;

export const CANCELED: GatewayFailure = { code: GrpcCode.Canceled, message: "context canceled" };
export const EXPIRED: GatewayFailure = { code: GrpcCode.DeadlineExceeded, message: "context deadline exceeded" };

export class GatewayCall implements ServerCall {
  readonly method: string;
  readonly connection: ConnectionInfo;
  readonly gatewayConnection: ConnectionInfo;
  readonly charge: Charge;
  /** HTTP/1.1 has one answer at a time, and over HTTP/2 they do not wait for each other. */
  readonly isCongested: boolean = false;
  deadlineMs: number | undefined;
  cancelled: boolean;
  readonly span: Span | undefined;
  onMessage: ((message: Uint8Array) => void) | undefined;
  onHalfClose: (() => void) | undefined;
  onCancel: (() => void) | undefined;
  onFinish: (() => void) | undefined;
  onDrain: (() => void) | undefined;
  bufferedBytes: number;
  readonly #header: (name: string) => string | undefined;
  readonly #receiver: GatewayReceiver;
  readonly #metrics: TransportMetrics;
  readonly #clock: Clock;
  readonly #startedMs: number;
  #timer: Timer | undefined;
  /** A message that comes in pieces. A short one is gathered, so that a failure can still take its place. */
  readonly #gathered: Uint8Array[];
  #missingBytes: number;
  #long: ArrivingMessage | undefined;
  /** Of the buffered bytes, those that count by their parts. */
  #sharedBytes: number;
  #wantsDrain: boolean;
  #finished: boolean;
  #isUnary: boolean;
  #paused: boolean;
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
    // Not the client's TLS: its certificate's name counts for gRPC only.
    this.connection = { ...options.connection, tls: undefined };
    this.gatewayConnection = options.connection;
    this.charge = options.charge;
    this.deadlineMs = deadlineMs;
    this.cancelled = false;
    this.span = options.tracer?.call(options.method, options.connection, (key) => gatewayMetadata(options.header, key));
    this.onMessage = undefined;
    this.onHalfClose = undefined;
    this.onCancel = undefined;
    this.onFinish = undefined;
    this.onDrain = undefined;
    this.bufferedBytes = 0;
    this.#header = options.header;
    this.#receiver = options.receiverOf(this);
    this.#metrics = options.metrics;
    this.#clock = clock;
    this.#startedMs = clock.now();
    this.#timer = undefined;
    this.#gathered = [];
    this.#missingBytes = 0;
    this.#long = undefined;
    this.#sharedBytes = 0;
    this.#wantsDrain = false;
    this.#finished = false;
    this.#isUnary = false;
    this.#paused = false;
    this.#onResume = undefined;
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

  // ---- driven by the gateway ----------------------------------------------------------------------------------------

  /** Hands the one request of a unary method to it. */
  handle(method: GrpcMethod & { kind: "unary" }, message: Uint8Array): void {
    this.#isUnary = true;
    this.#countReceived(message);
    method.handle(this, message);
  }

  /** One message of the client's stream. */
  deliver(message: Uint8Array): void {
    if (this.#finished) return;
    this.#countReceived(message);
    this.onMessage?.(message);
  }

  halfClose(): void {
    if (!this.#finished) this.onHalfClose?.();
  }

  /** The client went away. */
  cancel(): void {
    if (!this.#finished) this.#cancel(CANCELED.code, CANCELED.message);
  }

  /** Fails the call over the head of its method, which is told so that it lets go of what it holds. */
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

  /** The client took bytes that {@link GatewayReceiver.message} had kept. */
  taken(bytes: number): void {
    this.bufferedBytes -= bytes;
    this.#countUnsent();
    if (!this.#wantsDrain || this.bufferedBytes * 4 > HIGH_WATER_BYTES || this.#finished) return;
    this.#wantsDrain = false;
    this.onDrain?.();
  }

  /**
   * The message that the receiver is being given has to wait as it is, until the result is called. Meanwhile its parts
   * count once for all calls: each watcher of a large revision has the same ones in its fragments.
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

  /** Resolves when the method takes messages. */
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

  #finish(code: GrpcCode, message: string): void {
    this.#finished = true;
    this.onFinish?.();
    if (this.span !== undefined) endCallSpan(this.span, code, message);
    this.#timer?.cancel();
    this.#long?.breakOff(message);
    const stats = this.#metrics.method(this.method);
    if (code !== GrpcCode.OK && this.#isUnary && this.#long === undefined) stats.messagesSent++;
    stats.handledByCode[code]!++;
    if (this.#metrics.measuresHandling) stats.observeHandling((this.#clock.now() - this.#startedMs) / 1000);
  }

  // ---- ServerCall ---------------------------------------------------------------------------------------------------

  send(...parts: Uint8Array[]): boolean {
    return this.#finished || this.#handOver(parts);
  }

  #handOver(parts: readonly Uint8Array[]): boolean {
    this.#metrics.method(this.method).messagesSent++;
    this.#metrics.grpcSentBytes += totalLength(parts);
    return this.#buffer(this.#receiver.message(parts));
  }

  /** False when the method is to wait for onDrain. */
  #buffer(bytes: number): boolean {
    this.bufferedBytes += bytes;
    this.#countUnsent();
    // A whole answer is not written before its call ends, so nothing would drain.
    if (this.bufferedBytes < HIGH_WATER_BYTES || (this.#isUnary && this.#long === undefined)) return true;
    this.#wantsDrain = true;
    return false;
  }

  get roomBytes(): number {
    return Math.max(0, HIGH_WATER_BYTES - this.bufferedBytes);
  }

  afterCongestion(goOn: () => void): void {
    this.#clock.nextTurn(goOn);
  }

  sendRun(run: Uint8Array): boolean {
    let hasRoom = true;
    forEachMessage(run, (message) => {
      hasRoom = this.send(message.slice());
    });
    return hasRoom;
  }

  beginMessage(messageBytes: number): boolean {
    if (this.#finished) return true;
    if (messageBytes > HIGH_WATER_BYTES && this.#receiver.takesLongAnswer) {
      this.#metrics.method(this.method).messagesSent++;
      this.#long = new ArrivingMessage(messageBytes, (bytes) => this.taken(bytes));
      this.#receiver.longAnswer(this.#long);
      return true;
    }
    this.#missingBytes = messageBytes;
    // Before it is made: HTTP/1.0 has every answer gathered.
    this.#countUnsent(messageBytes);
    return messageBytes > 0 || this.#handOver([]);
  }

  continueMessage(...parts: Uint8Array[]): boolean {
    if (this.#finished) return true;
    const bytes = totalLength(parts);
    // Empty parts may still come when the message is complete.
    if (this.#long === undefined) return bytes === 0 ? this.#buffer(0) : this.#gather(parts, bytes);
    this.#metrics.grpcSentBytes += bytes;
    for (const part of parts) this.#long.add(part);
    return this.#buffer(bytes);
  }

  #gather(parts: readonly Uint8Array[], bytes: number): boolean {
    this.#gathered.push(...parts);
    this.#missingBytes -= bytes;
    return this.#missingBytes > 0 || this.#handOver(this.#gathered.splice(0));
  }

  /** What the receiver keeps is not known: fresh memory. */
  lend(bytes: number): Uint8Array {
    return new Uint8Array(unfilledBuffer(bytes));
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
