/**
 * What a call to the cluster takes over from the call of a client that it serves: the token, the wish for a leader, the
 * deadline and its end.
 *
 *   const scope = CallScope.of(call);
 *   const stop = scope.onCancel(() => upstreamCall.cancel());
 */
import { type Cancellable, whenCancelled } from "../base/cancellation.ts";
import type { Clock } from "../io/clock.ts";
import type { GrpcChannel } from "../net/transport/client/grpc-channel.ts";
import type { ServerCall } from "../net/transport/grpc/server-call.ts";

export class CallScope {
  /** Empty without one. */
  readonly token: string;
  readonly requireLeader: boolean;
  /** The client's word for the version of its API; undefined when it said none. */
  readonly apiVersion: string | undefined;
  /** On the clock; undefined: none. */
  readonly deadlineMs: number | undefined;
  /** Where its last call or stream went. The next goes on from there: who asks again wants another member's answer. */
  lastChannel: GrpcChannel | undefined;
  /** None: the proxy's own work, which nobody cancels. */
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
    this.lastChannel = undefined;
    this.#call = options.call;
  }

  /** The call's own `onCancel` is not to be set afterwards. */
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
   * Calls back once when the client has gone or its deadline passed (at once if it has); returns what takes that back.
   */
  onCancel(callback: () => void): () => void {
    if (this.#call?.cancelled === false) return whenCancelled(this.#call, callback);
    if (this.cancelled) callback();
    return () => undefined;
  }

  /** Milliseconds until the deadline; undefined: none. */
  timeLeftMs(clock: Clock): number | undefined {
    return this.deadlineMs === undefined ? undefined : Math.max(0.001, this.deadlineMs - clock.now());
  }

  /** What goes to the cluster with each call. */
  get metadata(): Readonly<Record<string, string>> {
    return {
      ...(this.token === "" ? {} : { token: this.token }),
      ...(this.requireLeader ? { hasleader: "true" } : {}),
      ...(this.apiVersion === undefined ? {} : { "client-api-version": this.apiVersion }),
    };
  }
}

/** For a call that the proxy makes for itself. */
export function ownScope(): CallScope {
  return new CallScope({ token: "", requireLeader: false });
}
