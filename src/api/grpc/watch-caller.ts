/** Who watches on a stream, and whether its watches may go on when users, roles or permissions change (ADR 0020). */
import { END_OF_KEYS, latin1Bytes } from "../../base/bytes.ts";
import { type EtcdError, type EtcdErrorName, etcdError } from "../../base/errors/etcd-error.ts";
import { GRPC_CODE_NAMES } from "../../base/errors/grpc-code.ts";
import type { AuthInfo } from "../../core/auth/auth-info.ts";
import type { WatchResponse } from "../../core/watch/watch-response.ts";
import type { WatchStream } from "../../core/watch/watch-stream.ts";
import { type Watcher, WatcherState } from "../../core/watch/watcher.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";
import type { CallGate } from "./call-gate.ts";
import type { WatchServer } from "./watch-server.ts";

/** Refusals whose text clients see as they are; everything else is PermissionDenied. */
const NAMED_REFUSALS: readonly EtcdErrorName[] = ["InvalidAuthToken", "AuthOldRevision", "UserEmpty"];

interface Authorities {
  readonly gate: CallGate;
  readonly server: WatchServer;
}

export class WatchCaller {
  readonly #service: Authorities;
  readonly #call: ServerCall;
  readonly #stream: WatchStream;
  /** Who was allowed to watch; undefined while authentication was off. */
  #identity: AuthInfo | undefined;
  #releaseToken: (() => void) | undefined;
  /** Checks that wait for the token to be verified. */
  #waitingChecks: number;
  /** Watchers that such a check has refused. */
  #refused: WeakSet<Watcher> | undefined;

  constructor(service: Authorities, call: ServerCall, stream: WatchStream) {
    this.#service = service;
    this.#call = call;
    this.#stream = stream;
    this.#identity = undefined;
    this.#releaseToken = undefined;
    this.#waitingChecks = 0;
    this.#refused = undefined;
  }

  /**
   * Nothing is to be sent meanwhile: a forged token is waited for as long as that of a login which is yet to be applied. Nor is progress to be
   * queued: it would vouch for events that may be withheld.
   */
  get isInDoubt(): boolean {
    return this.#waitingChecks > 0;
  }

  /** True for events that were queued in doubt, of a watcher that was then refused. */
  withholds({ watcher }: WatchResponse): boolean {
    return this.#refused !== undefined && watcher !== undefined && this.#refused.has(watcher);
  }

  remember(identity: AuthInfo | undefined): void {
    if (identity === undefined || this.#identity !== undefined) return;
    this.#identity = identity;
    // DIVERGES: clientv3 puts all its watches on one stream, with the token of the first. Once that has ended, etcd refuses every further watch.
    this.#releaseToken = this.#service.gate.holdToken(this.#call);
  }

  /** Cancels the watches that are no longer allowed. `afterDoubt` is called if that had to wait. */
  recheck(authRevision: number, afterDoubt: () => void): void {
    // Also those that the client cancels meanwhile: their events are queued.
    const watchers = [...this.#stream.watchers.values()];
    if (this.#identity !== undefined) {
      // The token has done its part: it may have ended since, and a signed one names the revision of its login.
      const identity = { username: this.#identity.username, revision: authRevision };
      for (const watcher of watchers) this.#check(watcher, identity, undefined);
      return;
    }
    let isLater = false;
    this.#waitingChecks++;
    this.#service.gate.identify(this.#call, (identity, error) => {
      this.#waitingChecks--;
      if (this.#stream.closed) return;
      for (const watcher of watchers)
        if (!this.#check(watcher, identity, error) && isLater) (this.#refused ??= new WeakSet()).add(watcher);
      if (isLater) afterDoubt();
    });
    isLater = true;
  }

  /** False for a watcher that is refused. */
  #check(watcher: Watcher, identity: AuthInfo | undefined, error: EtcdError | undefined): boolean {
    const { server } = this.#service;
    const { id, key, end } = watcher;
    const rangeEnd = end === undefined ? "" : end === END_OF_KEYS ? "\0" : end;
    const refusal = error ?? server.checkWatch(identity, latin1Bytes(key), latin1Bytes(rangeEnd));
    if (refusal === undefined) this.remember(identity);
    // A compacted watcher keeps its ID, but its client was told that it has ended.
    else if (this.#stream.watchers.get(id) === watcher && watcher.state !== WatcherState.Compacted)
      server.hub.cancel(this.#stream, id, refusalText(refusal));
    return refusal === undefined;
  }

  /** The stream has ended. */
  release(): void {
    this.#releaseToken?.();
  }
}

/** The refusal as Go prints a gRPC status: that is what etcd puts into cancel_reason. */
export function refusalText(refusal: EtcdError): string {
  const named = refusal.kind !== undefined && NAMED_REFUSALS.includes(refusal.kind);
  const { code, message } = named ? refusal : etcdError("PermissionDenied");
  return `rpc error: code = ${GRPC_CODE_NAMES[code]!} desc = ${message}`;
}
