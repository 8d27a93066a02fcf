/**
 * The interface between the transport and the services: a gRPC method handler's view of one call. It uses callbacks
 * instead of promises and streams, because a unary call must cost only a few microseconds.
 */
import type { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Charge } from "../socket/charge.ts";
import type { ConnectionInfo } from "../socket/connection-info.ts";
import type { Span } from "../tracing/span.ts";
import type { CallMeter } from "./call-meter.ts";

/** Maps a full method path ("/etcdserverpb.KV/Range") to its handler. */
export type GrpcRouter = ReadonlyMap<string, GrpcMethod>;

export type GrpcMethod = UnaryMethod | StreamMethod;

/**
 * A method with one request and one response. `handle` is called with the whole message once the client has
 * half-closed.
 */
export interface UnaryMethod {
  readonly kind: "unary";
  /**
   * `message` is a view of a receive buffer: valid until this function returns. Throwing an EtcdError fails the call
   * with it.
   */
  handle(call: ServerCall, message: Uint8Array): void;
}

/** Server, client and bidirectional streams: the handler sets the callbacks in `open`. */
export interface StreamMethod {
  readonly kind: "stream";
  /**
   * True if the client may send any number of messages. The end of the stream then counts as one received message, as
   * in go-grpc-middleware. Otherwise the transport rejects calls that do not have exactly one message.
   */
  readonly clientStreams?: boolean;
  open(call: ServerCall): void;
}

/** The largest batch for {@link ServerCall.sendRun}: the DATA frame size that every peer accepts. */
export const RUN_BYTES_MAX = 16_384;

/**
 * A request up to this size is not counted separately against the clients' memory budget. The fixed amount that is
 * counted for each open call covers it (ADR 0053).
 */
export const SMALL_REQUEST_BYTES_MAX = 512;

/** Facts about a call that only its handler knows, and reports to the call's observer (`etcd/api/observer`). */
export interface CallObservation {
  user: string;
  watchRequested(
    range: { key: Uint8Array; rangeEnd: Uint8Array },
    refusal: { readonly code: GrpcCode; readonly message: string } | undefined,
  ): void;
}

export interface ServerCall {
  readonly method: string;
  readonly connection: ConnectionInfo;
  /**
   * For a call through the JSON gateway: the HTTP client's connection, with its certificate. Never used for
   * authentication.
   */
  readonly gatewayConnection?: ConnectionInfo | undefined;
  /** Present only if the member has an observer of calls (`etcd/api/observer`). */
  readonly observation?: CallObservation;
  /** Where the call's cost is reported, if anybody counts it. It changes when the caller is identified. */
  meter?: CallMeter | undefined;
  /** The trace of this call; undefined when it is not sampled, which is nearly always. */
  readonly span: Span | undefined;
  /** First value of a request metadata key (lowercase), decoded to text ("-bin" keys: base64 as sent). */
  metadata(key: string): string | undefined;
  /** The time, in terms of `Clock.now()`, at which the client's grpc-timeout expires. Undefined without a timeout. */
  readonly deadlineMs: number | undefined;
  /**
   * True after the client reset the stream, its connection ended or its deadline passed. Replies are then dropped
   * silently.
   */
  readonly cancelled: boolean;
  /** True once the call has finished, for any reason. */
  readonly finished: boolean;

  /** Streaming calls only: receives one message, as a view that is valid until the callback returns. */
  onMessage: ((message: Uint8Array) => void) | undefined;
  /** Streaming calls only: called when the client has sent END_STREAM, after all its messages were delivered. */
  onHalfClose: (() => void) | undefined;
  /**
   * Called once, when `cancelled` becomes true. That includes calls that the transport fails (a bad message, a callback
   * that threw). Never called after `end` or `fail`.
   */
  onCancel: (() => void) | undefined;
  /**
   * Called once, when `finished` becomes true. Reserved for call-gate.ts, which tracks open streams; handlers must not
   * set it.
   */
  onFinish?: (() => void) | undefined;
  /** Called when `bufferedBytes` falls below the low-water mark after `send` has returned false. */
  onDrain: (() => void) | undefined;
  /** The bytes queued for this call because of flow control or the socket's back-pressure. */
  readonly bufferedBytes: number;
  /** Roughly how many more bytes can be sent before `send` returns false. */
  readonly freeSendBytes: number;
  /**
   * Counts the memory that the handler holds in proportion to the client's requests against the clients' memory budget
   * (charge.ts). The transport already counts the call itself, a single request, and sent messages.
   */
  readonly charge: Charge;
  /**
   * True if the connection has megabytes of unsent unary responses, or the clients' memory budget is nearly used up.
   * The handler should then postpone building a large response with {@link afterCongestion}.
   */
  readonly isCongested: boolean;
  /** Calls `resume` once, in a later turn, when this call's response may be built or the call was cancelled. */
  afterCongestion(resume: () => void): void;

  /**
   * Sends one message made of the parts in order (the transport prefixes the gRPC envelope; no copy is made of big
   * parts). Parts must not change afterwards. Returns false when the caller should wait for onDrain before sending
   * more.
   */
  send(...parts: Uint8Array[]): boolean;
  /**
   * Sends a batch of small messages. `run` holds them consecutively, each with its gRPC length prefix, and has at most
   * {@link RUN_BYTES_MAX} bytes. The bytes are copied, so the caller may reuse the buffer. The result is as for `send`.
   * `repeatedEvents` is the number of watch events in the batch that this call has already sent to another watcher (ADR
   * 0039).
   */
  sendRun(run: Uint8Array, messages: number, repeatedEvents?: number): boolean;
  /**
   * Starts a message of exactly `messageBytes`, whose content follows in chunks through `continueMessage` (for range
   * responses of hundreds of megabytes). Both methods return false when the caller should wait for onDrain.
   */
  beginMessage(messageBytes: number): boolean;
  continueMessage(...parts: Uint8Array[]): boolean;
  /**
   * Returns an uninitialized pooled buffer for one part of this call's large response. Any call may reuse the buffer
   * once it was sent. Send the whole buffer before asking for the next one or ending the call. A caller that does not
   * send it must not call `lend` again.
   */
  lend(bytes: number): Uint8Array;
  /**
   * Combines `send` and `end`. This is the fast path of unary calls: headers, data and trailers go out in one write.
   */
  reply(...parts: Uint8Array[]): void;
  /** Ends the call with status OK. */
  end(): void;
  /** Ends the call with an error; sends trailers-only when nothing was sent yet. */
  fail(error: { readonly code: GrpcCode; readonly message: string }): void;

  /** Streaming calls only: pauses and resumes granting flow-control credit for received messages. */
  pauseReceiving(): void;
  resumeReceiving(): void;
}
