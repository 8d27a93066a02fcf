/**
 * Carries many watches of a client on one gRPC stream. When the stream breaks, it is reopened, on another endpoint if
 * there is one, and each watch resumes at its own next revision. {@link WatchMultiplexer} tracks the watch IDs.
 */

import { ownBytes } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Timer } from "../../base/io/clock.ts";
import {
  KVService,
  type WatchRequest,
  WatchRequest as WatchRequestCodec,
  WatchResponse,
  WatchService,
} from "../../base/proto/generated/rpc.ts";
import type { Init } from "../../base/proto/message-codec.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../wire/client/grpc-client-call.ts";
import type { Caller } from "../connection/caller.ts";
import { channelAfterLogin } from "../connection/reply-stream.ts";
import { isStaleToken, reopenAfterLogin } from "../connection/token-keeper.ts";
import { asEtcdError, closedError, type EtcdError, errorOfStatus } from "../errors.ts";
import { ROLLBACK_READ_MS, RollbackCheck } from "./rollback-check.ts";
import { WatchMultiplexer } from "./watch-multiplexer.ts";
import type { WatchCarrier, Watcher } from "./watcher.ts";

const BACKOFF_MIN_MS = 20;
const BACKOFF_MAX_MS = 2000;

export interface WatchStreamOptions {
  /** If true, a member that has lost its leader closes the stream, so that the watches move to another member. */
  readonly requireLeader: boolean;
}

export class WatchStream implements WatchCarrier, CallListener {
  readonly #caller: Caller;
  readonly #metadata: Readonly<Record<string, string>> | undefined;
  readonly #watchers: WatchMultiplexer<Watcher>;
  readonly #rollbacks: RollbackCheck<Watcher>;
  #call: GrpcClientCall | undefined;
  /** The channel of the most recent stream. */
  #channel: GrpcChannel | undefined;
  /** The auth token of the most recent stream. */
  #token: string | undefined;
  /** True if the server has rejected the stream's token. The stream then serves only its running watches. */
  #isTokenStale: boolean;
  #opening: boolean;
  #timer: Timer | undefined;
  #backoffMs: number;
  /**
   * The earliest time to reopen the stream, on the monotonic clock. It also applies to watches added since the stream
   * broke.
   */
  #nextOpenMs: number;
  #closed: boolean;

  constructor(caller: Caller, options: WatchStreamOptions) {
    this.#caller = caller;
    this.#metadata = options.requireLeader ? { hasleader: "true" } : undefined;
    this.#watchers = new WatchMultiplexer({
      sendCreate: (watcher, watchId) => this.#sendCreate(watcher, watchId),
      sendCancel: (watchId) => this.#send({ cancelRequest: { watchId } }),
    });
    this.#rollbacks = new RollbackCheck({
      clock: caller.clock,
      range: (request) => caller.unary(KVService.range, request, "read", { timeoutMs: ROLLBACK_READ_MS }),
      onRollback: (watcher, rollback) => watcher.onRollback(rollback),
    });
    this.#call = undefined;
    this.#channel = undefined;
    this.#token = undefined;
    this.#isTokenStale = false;
    this.#opening = false;
    this.#timer = undefined;
    this.#backoffMs = 0;
    this.#nextOpenMs = Number.NEGATIVE_INFINITY;
    this.#closed = false;
    caller.register(this);
  }

  get takesWatches(): boolean {
    return !this.#isTokenStale;
  }

  has(watcher: Watcher): boolean {
    return this.#watchers.all.has(watcher);
  }

  add(watcher: Watcher): void {
    if (this.#closed) {
      watcher.fail(closedError());
      return;
    }
    this.#watchers.add(watcher);
    if (this.#call !== undefined) this.#watchers.create(watcher);
    else this.#open();
  }

  remove(watcher: Watcher): void {
    this.#watchers.remove(watcher);
    this.#rollbacks.forget(watcher);
    if (this.#watchers.all.size === 0) this.#stop();
  }

  requestProgress(): void {
    this.#send({ progressRequest: {} });
  }

  #send(request: Init<WatchRequest>): void {
    this.#call?.send(WatchRequestCodec.encode(request));
  }

  #sendCreate(watcher: Watcher, watchId: number): void {
    // Request fragments only if the message size is limited. etcd's time to fragment a response is quadratic in the
    // number of events: over a minute for 50,000.
    const fragment = this.#caller.pool.limitsMessages;
    this.#send({ createRequest: { ...watcher.createRequest, fragment, watchId } });
  }

  #open(): void {
    if (this.#opening || this.#call !== undefined || this.#timer !== undefined || this.#closed) return;
    const { clock } = this.#caller;
    const waitMs = this.#nextOpenMs - clock.now();
    if (waitMs > 0) {
      this.#timer = clock.setTimer(waitMs, () => {
        this.#timer = undefined;
        this.#open();
      });
      return;
    }
    this.#opening = true;
    this.#connect().catch((error: unknown) => {
      this.#opening = false;
      this.#lost(asEtcdError(error));
    });
  }

  async #connect(): Promise<void> {
    const channel = await channelAfterLogin(this.#caller, this.#channel);
    // Clear the flag before the check below. If this attempt returns early, the next watch must open the stream itself.
    this.#opening = false;
    // During the wait, the client may have closed or the last watch may have been removed.
    if (this.#closed || this.#watchers.all.size === 0) return;
    const options = this.#metadata === undefined ? undefined : { metadata: this.#metadata };
    this.#channel = channel;
    this.#token = this.#caller.tokens?.token;
    const call = channel.open(WatchService.watch.path, this, options);
    this.#call = call;
    for (const watcher of this.#watchers.all) this.#watchers.create(watcher);
    void reopenAfterLogin(this.#caller, channel, {
      isSilent: () => this.#call === call && this.#watchers.running.size === 0,
      reopen: () => {
        this.#stop();
        this.#open();
      },
      fail: (error) => {
        this.#stop();
        this.#lost(error);
      },
    });
  }

  onMessage(message: Uint8Array): void {
    const response = WatchResponse.decode(ownBytes(message));
    const { watchId } = response;
    if (response.created) {
      this.#onCreated(response);
      return;
    }
    if (watchId === -1) {
      // A progress notification for all watches on the stream.
      const revision = response.header?.revision ?? 0;
      for (const watcher of this.#watchers.running.values()) watcher.onProgressOfAll(revision);
      return;
    }
    const watcher = this.#watchers.running.get(watchId);
    if (watcher === undefined) return;
    if (response.canceled) {
      this.#watchers.onCanceled(watcher, response);
      if (watcher.onCanceled(response)) this.#watchers.create(watcher);
    } else watcher.onResponse(response);
  }

  #onCreated(response: WatchResponse): void {
    const { canceled } = response;
    if (!canceled) this.#backoffMs = 0;
    const watcher = this.#watchers.onCreated(response);
    if (watcher === undefined) return;
    if (!canceled) {
      this.#rollbacks.onCreated(watcher, watcher.position, response.header?.revision ?? 0);
      watcher.onCreated(response);
    } else if (watcher.onCanceled(response)) this.#watchers.create(watcher);
  }

  /**
   * Handles a rejected token without disturbing the running watches. Removes and returns the watches that are not
   * running yet. Returns undefined if no watch is running, or if the client has no credentials.
   */
  keepOnlyRunning(): Watcher[] | undefined {
    const { tokens } = this.#caller;
    if (tokens === undefined || this.#watchers.running.size === 0) return undefined;
    tokens.forget(this.#token);
    this.#isTokenStale = true;
    const waiting = [...this.#watchers.all].filter((watcher) => !this.#watchers.isRunning(watcher));
    for (const watcher of waiting) this.remove(watcher);
    return waiting;
  }

  renewToken(error: EtcdError): boolean {
    if (this.#caller.tokens === undefined) return false;
    const call = this.#call;
    this.#call = undefined;
    this.#lost(error);
    call?.cancel();
    return true;
  }

  onEnd(status: CallStatus): void {
    // Ignore the end of a stream that this object canceled.
    if (this.#call === undefined) return;
    this.#call = undefined;
    this.#lost(errorOfStatus(status));
  }

  #lost(error: EtcdError): void {
    this.#resetStreamState();
    if (this.#closed || this.#watchers.all.size === 0) return;
    const { tokens, clock, pool } = this.#caller;
    if (tokens !== undefined && isStaleToken(error)) tokens.forget(this.#token);
    else if (!isTransient(error) && !pool.hasOtherFor(error)) {
      // Iterate over a copy. Watches that the error listeners start get a new stream and must not fail.
      for (const watcher of [...this.#watchers.all]) watcher.fail(error);
      return;
    }
    if (error.kind === "NotConnected" && this.#backoffMs === BACKOFF_MAX_MS) this.#caller.warn(error);
    this.#backoffMs = Math.min(BACKOFF_MAX_MS, Math.max(BACKOFF_MIN_MS, this.#backoffMs * 2));
    this.#nextOpenMs = clock.now() + this.#backoffMs;
    this.#open();
    // Iterate over a copy, or a listener that restarts its watch would be notified of this disconnect forever.
    for (const watcher of [...this.#watchers.all]) if (!watcher.isEnded) watcher.onDisconnected(error);
  }

  #stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#channel = undefined;
    const call = this.#call;
    this.#call = undefined;
    this.#resetStreamState();
    call?.cancel();
  }

  #resetStreamState(): void {
    this.#watchers.reset();
    this.#isTokenStale = false;
  }

  /** Fails all watches when the client closes. */
  closeWith(error: EtcdError): void {
    this.#closed = true;
    for (const watcher of this.#watchers.all) watcher.fail(error);
    this.#stop();
  }
}

/** True for errors after which the stream is reopened. clientv3 gives up on all others. */
function isTransient(error: EtcdError): boolean {
  return (
    error.code === GrpcCode.Unavailable ||
    error.code === GrpcCode.Internal ||
    error.code === GrpcCode.OK ||
    error.kind === "CallTimeout" ||
    error.kind === "WatchCanceled" ||
    error.kind === "NoLeader" ||
    error.kind === "ConnectionLost"
  );
}
