/**
 * A stream to the cluster that several clients of the proxy share. While somebody needs it, it is opened again when it
 * breaks; a refusal by the cluster's word ends it for good, but that of a learner, or of a member without a leader,
 * where there are other endpoints.
 */
import { GrpcCode } from "../base/errors/grpc-code.ts";
import { errorOfStatus } from "../client/errors.ts";
import type { Timer } from "../io/clock.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../net/transport/client/grpc-client-call.ts";
import type { CallScope } from "./call-scope.ts";
import { statusOf, type Upstream } from "./upstream.ts";

/** Carries what is asked over the stream, and its answers. */
export interface StreamOwner {
  /** False: after a break the stream stays away until it is woken or something is sent. */
  needsStream(): boolean;
  /** The stream is open, maybe again: everything that waits for an answer is to be asked on it. */
  onOpen(): void;
  onMessage(message: Uint8Array): void;
  /** The stream is not opened again. */
  onRefused(status: { readonly code: GrpcCode; readonly message: string }): void;
}

export interface StreamOptions {
  /** Of the gRPC method. */
  readonly path: string;
  readonly scope: CallScope;
  /** The pause before it is opened again begins with the first and doubles up to the second, until a message comes. */
  readonly retryMinMs: number;
  readonly retryMaxMs: number;
  /**
   * Also if its clients require no leader, it asks for one. After as many refusals as there are endpoints it does
   * without, until it next breaks.
   */
  readonly prefersLeader?: boolean;
}

type StreamUpstream = Pick<Upstream, "clock" | "endpoints" | "open" | "hasOtherFor">;

/** DIVERGES: not --max-recv-bytes, at which a message for one client would end the stream of all (ADR 0040). */
const MESSAGE_BYTES_MAX = 2 ** 31 - 1;

/** The connection broke before the listener knew its call. */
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
  /** Since the last message. */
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
   * Sends when the stream is open. Otherwise the message is dropped, and the stream opened: `onOpen` asks for
   * everything anew.
   */
  send(message: Uint8Array): void {
    this.wake();
    this.#call?.send(message);
  }

  /** Opens it unless it is open. */
  wake(): void {
    if (this.#call === undefined) this.#open();
  }

  /** Leaves the open stream for one at another endpoint. */
  move(): void {
    const call = this.#call;
    if (call === undefined) return;
    this.#call = undefined;
    call.cancel();
    this.#open();
  }

  /** For good. */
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
    const isPassing = status.code === GrpcCode.Unavailable || status.code === GrpcCode.Internal || status.unprocessed;
    const comesBack = isPassing || this.#upstream.hasOtherFor(error);
    const isLeaderless = error.kind === "NoLeader" && ++this.#noLeaderRefusals >= this.#upstream.endpoints.length;
    if (!comesBack || (isLeaderless && scope.requireLeader)) {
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
