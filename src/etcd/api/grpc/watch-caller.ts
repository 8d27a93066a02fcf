/**
 * Tracks the user of a Watch stream, and decides whether its watches may continue when users, roles or permissions
 * change (ADR 0020).
 */
import { END_OF_KEYS, latin1Bytes } from "../../../base/bytes.ts";
import { type EtcdError, type EtcdErrorName, etcdError } from "../../../base/errors/etcd-error.ts";
import { GRPC_CODE_NAMES } from "../../../base/errors/grpc-code.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { type Watcher, WatcherState, type WatchStream } from "../../state/watch/watcher.ts";
import { type CallGate, identifyNow } from "./call-gate.ts";
import type { WatchServer } from "./watch-server.ts";

/** The errors that clients receive unchanged. Any other rejection is reported as PermissionDenied. */
const NAMED_REFUSALS: readonly EtcdErrorName[] = ["InvalidAuthToken", "AuthOldRevision", "UserEmpty"];

interface AuthServices {
  readonly gate: CallGate;
  readonly server: WatchServer;
}

export class WatchCaller {
  readonly #service: AuthServices;
  readonly #call: ServerCall;
  readonly #stream: WatchStream;
  /** The user whose watches were permitted. Undefined if they were created while authentication was off. */
  #identity: AuthInfo | undefined;
  #releaseToken: (() => void) | undefined;
  #isLoggedIn: (() => boolean) | undefined;

  constructor(service: AuthServices, call: ServerCall, stream: WatchStream) {
    this.#service = service;
    this.#call = call;
    this.#stream = stream;
  }

  remember(identity: AuthInfo | undefined): void {
    if (identity === undefined || this.#identity !== undefined) return;
    this.#identity = identity;
    // DIVERGES: keep the token alive. clientv3 puts all its watches on one stream, with the token of the first watch.
    // Once that token expires, etcd rejects every further watch.
    this.#releaseToken = this.#service.gate.holdToken(this.#call);
    this.#isLoggedIn = this.#service.gate.trackLogin(this.#call, identity);
  }

  /**
   * Cancels the watches that are no longer permitted. Returns false if the others need a new login: authentication was
   * enabled and the stream's caller cannot be identified synchronously, or the user's password has changed. The stream
   * must then be interrupted, because a client can only present a token on a new stream.
   */
  recheck(authRevision: number): boolean {
    const watchers = [...this.#stream.watchers.values()];
    if (watchers.length === 0) return true;
    // Use the remembered user instead of the token. The token may have expired, and a JWT carries the auth revision of
    // its login, which is stale by this point.
    const caller =
      this.#identity === undefined
        ? identifyNow(this.#service.gate, this.#call)
        : { identity: { username: this.#identity.username, revision: authRevision } };
    if (caller === undefined || !watchers.every((watcher) => this.#check(watcher, caller.identity))) return false;
    return this.#stream.watchers.size === 0 || this.#isLoggedIn?.() !== false;
  }

  /** Cancels the watcher if it is no longer permitted. Returns false if the client must log in first. */
  #check(watcher: Watcher, identity: AuthInfo | undefined): boolean {
    const { server } = this.#service;
    const { id, key, end } = watcher;
    const rangeEnd = end === undefined ? "" : end === END_OF_KEYS ? "\0" : end;
    const refusal = server.checkWatch(identity, latin1Bytes(key), latin1Bytes(rangeEnd));
    if (refusal === undefined) this.remember(identity);
    else if (needsLogin(refusal)) return false;
    // Do not cancel a watcher whose revision was compacted. It keeps its ID, but its client has already received a
    // cancellation.
    else if (watcher.state !== WatcherState.Compacted) server.hub.cancel(this.#stream, id, refusalText(refusal));
    return true;
  }

  /** Lets the token expire again. Called when the stream finishes. */
  release(): void {
    this.#releaseToken?.();
  }
}

function needsLogin({ kind }: EtcdError): boolean {
  return kind !== undefined && NAMED_REFUSALS.includes(kind);
}

/** Formats an error as Go prints a gRPC status, which is what etcd puts into cancel_reason. */
export function refusalText(refusal: EtcdError): string {
  const { code, message } = needsLogin(refusal) ? refusal : etcdError("PermissionDenied");
  return `rpc error: code = ${GRPC_CODE_NAMES[code]!} desc = ${message}`;
}
