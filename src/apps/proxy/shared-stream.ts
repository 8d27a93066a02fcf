/**
 * The proxy's policy for a stream to the cluster that several of its clients share. If the stream breaks, it is
 * reopened for as long as a client needs it. A rejection by the cluster closes it permanently, except that a rejection
 * by a learner or a leaderless member is retried on the other endpoints.
 */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import {
  type Backoff,
  type CallOpener,
  ReopeningStream,
  type StreamPolicy,
} from "../../client/connection/reopening-stream.ts";
import { errorOfStatus } from "../../client/errors.ts";
import type { CallStatus, GrpcClientCall } from "../../wire/client/grpc-client-call.ts";
import type { CallScope } from "./call-scope.ts";
import { statusOf, type Upstream } from "./upstream.ts";

/** The object that sends requests on the stream and handles its responses. */
export interface StreamOwner {
  /** If this returns false, a broken stream is not reopened until `wake()` or `send()` is called. */
  needsStream(): boolean;
  /** The stream has opened or reopened. The owner must resend every request that still awaits a response. */
  onOpen(): void;
  onMessage(message: Uint8Array): void;
  /** The cluster rejected the stream, and it will not be reopened. */
  onRefused(status: { readonly code: GrpcCode; readonly message: string }): void;
}

export interface StreamOptions {
  /** The path of the gRPC method. */
  readonly path: string;
  readonly scope: CallScope;
  /** Receiving a message resets it. */
  readonly backoff: Backoff;
  /**
   * If true, the stream requires a leader even if its clients do not. After as many NoLeader rejections as there are
   * endpoints, it drops the requirement until it next breaks.
   */
  readonly prefersLeader?: boolean;
}

type StreamUpstream = Pick<Upstream, "clock" | "endpoints" | "connect" | "hasOtherFor">;

/**
 * DIVERGES: --max-recv-bytes does not apply, because one client's large message would close the stream for all clients
 * (ADR 0040).
 */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

export class SharedStream implements StreamPolicy {
  readonly #upstream: StreamUpstream;
  readonly #options: StreamOptions;
  readonly #owner: StreamOwner;
  readonly #stream: ReopeningStream;
  /** The number of NoLeader rejections since the last message. */
  #noLeaderRefusals = 0;

  constructor(upstream: StreamUpstream, options: StreamOptions, owner: StreamOwner) {
    this.#upstream = upstream;
    this.#options = options;
    this.#owner = owner;
    this.#stream = new ReopeningStream(upstream.clock, this);
  }

  /**
   * Sends the message if the stream is open. Otherwise drops it and opens the stream, and the owner resends in
   * `onOpen`.
   */
  send(message: Uint8Array): void {
    this.wake();
    this.#stream.call?.send(message);
  }

  /** Opens the stream unless it is already open. */
  wake(): void {
    this.#stream.wake();
  }

  /** Cancels the open stream and opens a new one on another endpoint. */
  move(): void {
    if (this.#stream.call !== undefined) this.#stream.reopen();
  }

  /** Closes the stream permanently. */
  close(): void {
    this.#stream.close();
  }

  needsStream(): boolean {
    return this.#owner.needsStream();
  }

  connect(): Promise<CallOpener> {
    return this.#upstream.connect(this.#options.path, this.#options.scope, this.#metadata);
  }

  onOpen(call: GrpcClientCall): void {
    call.messageBytesMax = MESSAGE_BYTES_MAX;
    this.#owner.onOpen();
  }

  onMessage(message: Uint8Array): void {
    this.#stream.resetBackoff();
    this.#noLeaderRefusals = 0;
    this.#owner.onMessage(message);
  }

  onOpenFailure(error: unknown): void {
    this.onEnd({ ...statusOf(error), trailers: [], unprocessed: true });
  }

  get #metadata(): CallScope["metadata"] {
    const { scope, prefersLeader } = this.#options;
    if (prefersLeader !== true) return scope.metadata;
    const { length } = this.#upstream.endpoints;
    return length > 1 && this.#noLeaderRefusals < length ? { ...scope.metadata, hasleader: "true" } : scope.metadata;
  }

  onEnd(status: CallStatus): void {
    const { scope, backoff } = this.#options;
    const error = errorOfStatus(status);
    const isTransient = status.code === GrpcCode.Unavailable || status.code === GrpcCode.Internal || status.unprocessed;
    const shouldReopen = isTransient || this.#upstream.hasOtherFor(error);
    const isLeaderless = error.kind === "NoLeader" && ++this.#noLeaderRefusals >= this.#upstream.endpoints.length;
    if (!shouldReopen || (isLeaderless && scope.requireLeader)) {
      this.close();
      this.#owner.onRefused(status);
    } else this.#stream.retry(backoff);
  }
}
