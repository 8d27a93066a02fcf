/**
 * A stream to the cluster that several clients of the proxy share. If it breaks, it is reopened for as long as a client
 * needs it. A rejection by the cluster closes it permanently, except that a rejection by a learner or a leaderless
 * member is retried on the other endpoints.
 */
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Timer } from "../../base/io/clock.ts";
import { errorOfStatus } from "../../client/errors.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../wire/client/grpc-client-call.ts";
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
  /**
   * The delay before reopening starts at `retryMinMs` and doubles up to `retryMaxMs`. Receiving a message resets it.
   */
  readonly retryMinMs: number;
  readonly retryMaxMs: number;
  /**
   * If true, the stream requires a leader even if its clients do not. After as many NoLeader rejections as there are
   * endpoints, it drops the requirement until it next breaks.
   */
  readonly prefersLeader?: boolean;
}

type StreamUpstream = Pick<Upstream, "clock" | "endpoints" | "open" | "hasOtherFor">;

/**
 * DIVERGES: --max-recv-bytes does not apply, because one client's large message would close the stream for all clients
 * (ADR 0040).
 */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

/** The status reported if the connection broke before the call was attached to its listener. */
const BROKEN: CallStatus = {
  code: GrpcCode.Unavailable,
  message: "connection closed",
  trailers: [],
  unprocessed: true,
};

export class SharedStream {
  readonly #upstream: StreamUpstream;
  readonly #options: StreamOptions;
  readonly #owner: StreamOwner;
  #call: GrpcClientCall | undefined;
  #opening: boolean;
  #closed: boolean;
  #retry: Timer | undefined;
  #retryMs: number;
  /** The number of NoLeader rejections since the last message. */
  #noLeaderRefusals: number;

  constructor(upstream: StreamUpstream, options: StreamOptions, owner: StreamOwner) {
    this.#upstream = upstream;
    this.#options = options;
    this.#owner = owner;
    this.#call = undefined;
    this.#opening = false;
    this.#closed = false;
    this.#retry = undefined;
    this.#retryMs = options.retryMinMs;
    this.#noLeaderRefusals = 0;
  }

  /**
   * Sends the message if the stream is open. Otherwise drops it and opens the stream, and the owner resends in
   * `onOpen`.
   */
  send(message: Uint8Array): void {
    this.wake();
    this.#call?.send(message);
  }

  /** Opens the stream unless it is already open. */
  wake(): void {
    if (this.#call === undefined) this.#open();
  }

  /** Cancels the open stream and opens a new one on another endpoint. */
  move(): void {
    const call = this.#call;
    if (call === undefined) return;
    this.#call = undefined;
    call.cancel();
    this.#open();
  }

  /** Closes the stream permanently. */
  close(): void {
    this.#closed = true;
    this.#retry?.cancel();
    this.#retry = undefined;
    const call = this.#call;
    this.#call = undefined;
    call?.cancel();
  }

  #open(): void {
    if (this.#opening || this.#closed || this.#retry !== undefined) return;
    this.#opening = true;
    let own: GrpcClientCall | undefined;
    const isCurrent = (): boolean => own !== undefined && own === this.#call;
    const listener: CallListener = {
      onMessage: (message) => {
        if (!isCurrent()) return;
        this.#retryMs = this.#options.retryMinMs;
        this.#noLeaderRefusals = 0;
        this.#owner.onMessage(message);
      },
      onEnd: (status) => {
        if (isCurrent()) this.#onEnd(status);
      },
    };
    this.#upstream.open(this.#options.path, listener, this.#options.scope, this.#metadata).then(
      (call) => {
        this.#opening = false;
        if (this.#closed) {
          call.cancel();
          return;
        }
        call.messageBytesMax = MESSAGE_BYTES_MAX;
        own = call;
        this.#call = call;
        if (call.finished) this.#onEnd(BROKEN);
        else this.#owner.onOpen();
      },
      (error: unknown) => {
        this.#opening = false;
        if (!this.#closed) this.#onEnd({ ...statusOf(error), trailers: [], unprocessed: true });
      },
    );
  }

  get #metadata(): CallScope["metadata"] {
    const { scope, prefersLeader } = this.#options;
    if (prefersLeader !== true) return scope.metadata;
    const { length } = this.#upstream.endpoints;
    return length > 1 && this.#noLeaderRefusals < length ? { ...scope.metadata, hasleader: "true" } : scope.metadata;
  }

  #onEnd(status: CallStatus): void {
    this.#call = undefined;
    const { scope, retryMaxMs } = this.#options;
    const error = errorOfStatus(status);
    const isTransient = status.code === GrpcCode.Unavailable || status.code === GrpcCode.Internal || status.unprocessed;
    const shouldReopen = isTransient || this.#upstream.hasOtherFor(error);
    const isLeaderless = error.kind === "NoLeader" && ++this.#noLeaderRefusals >= this.#upstream.endpoints.length;
    if (!shouldReopen || (isLeaderless && scope.requireLeader)) {
      this.#closed = true;
      this.#owner.onRefused(status);
      return;
    }
    this.#retry = this.#upstream.clock.setTimer(this.#retryMs, () => {
      this.#retry = undefined;
      if (this.#owner.needsStream()) this.#open();
    });
    this.#retryMs = Math.min(retryMaxMs, this.#retryMs * 2);
  }
}
