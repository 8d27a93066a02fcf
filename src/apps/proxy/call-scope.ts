/**
 * The context that the proxy carries from a client's call to its own calls to the cluster: the auth token, the
 * require-leader flag, the deadline and cancellation.
 *
 *   const scope = CallScope.of(call);
 *   const stop = scope.onCancel(() => upstreamCall.cancel());
 */
import { type Cancellable, whenCancelled } from "../../base/cancellation.ts";
import type { Clock } from "../../base/io/clock.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import type { ServerCall } from "../../wire/grpc/server-call.ts";

export class CallScope {
  /** The client's auth token, or empty if it sent none. */
  readonly token: string;
  readonly requireLeader: boolean;
  /** The client's `client-api-version` metadata, or undefined if it sent none. */
  readonly apiVersion: string | undefined;
  /** The deadline on the monotonic clock, or undefined if there is none. */
  readonly deadlineMs: number | undefined;
  /**
   * The channel of this scope's last call or stream. The next call uses the following endpoint, so that a retry reaches
   * another member.
   */
  lastChannel: GrpcChannel | undefined;
  /** The client's call. Undefined for the proxy's own work, which is never canceled. */
  readonly #call: Cancellable | undefined;

  constructor(options: {
    readonly token: string;
    readonly requireLeader: boolean;
    readonly apiVersion?: string | undefined;
    readonly deadlineMs?: number | undefined;
    readonly call?: Cancellable;
  }) {
    this.token = options.token;
    this.requireLeader = options.requireLeader;
    this.apiVersion = options.apiVersion;
    this.deadlineMs = options.deadlineMs;
    this.#call = options.call;
  }

  /** Creates the scope of a client's call. Do not set the call's own `onCancel` afterwards. */
  static of(call: ServerCall): CallScope {
    return new CallScope({
      token: call.metadata("token") ?? "",
      requireLeader: call.metadata("hasleader") === "true",
      apiVersion: call.metadata("client-api-version"),
      deadlineMs: call.deadlineMs,
      call,
    });
  }

  get cancelled(): boolean {
    return this.#call?.cancelled === true;
  }

  /**
   * Calls back once when the client cancels, disconnects or passes its deadline, or at once if that has already
   * happened. Returns a function that removes the callback.
   */
  onCancel(callback: () => void): () => void {
    if (this.#call?.cancelled === false) return whenCancelled(this.#call, callback);
    if (this.cancelled) callback();
    return () => undefined;
  }

  /** Returns the milliseconds until the deadline, or undefined if there is none. */
  timeLeftMs(clock: Clock): number | undefined {
    return this.deadlineMs === undefined ? undefined : Math.max(0.001, this.deadlineMs - clock.now());
  }

  /** The gRPC metadata to send to the cluster with each call. */
  get metadata(): Readonly<Record<string, string>> {
    return {
      ...(this.token === "" ? {} : { token: this.token }),
      ...(this.requireLeader ? { hasleader: "true" } : {}),
      ...(this.apiVersion === undefined ? {} : { "client-api-version": this.apiVersion }),
    };
  }
}

/** Returns a scope for a call that the proxy makes on its own behalf. */
export function ownScope(): CallScope {
  return new CallScope({ token: "", requireLeader: false });
}
