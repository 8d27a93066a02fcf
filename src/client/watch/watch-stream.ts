/**
 * Carries many watches of a client on one gRPC stream. When the stream breaks, it is reopened, on another endpoint if
 * there is one, and each watch resumes at its own next revision. {@link WatchMultiplexer} tracks the watch IDs.
 */

import { ownBytes } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import {
  KVService,
  type WatchRequest,
  WatchRequest as WatchRequestCodec,
  WatchResponse,
  WatchService,
} from "../../base/proto/generated/rpc.ts";
import type { Init } from "../../base/proto/message-codec.ts";
import type { GrpcChannel } from "../../wire/client/grpc-channel.ts";
import type { CallStatus, GrpcClientCall } from "../../wire/client/grpc-client-call.ts";
import type { Caller } from "../connection/caller.ts";
import { type Backoff, type CallOpener, ReopeningStream, type StreamPolicy } from "../connection/reopening-stream.ts";
import { channelAfterLogin } from "../connection/reply-stream.ts";
import { isStaleToken, reopenAfterLogin } from "../connection/token-keeper.ts";
import { asEtcdError, closedError, type EtcdError, errorOfStatus } from "../errors.ts";
import { ROLLBACK_READ_MS, RollbackCheck } from "./rollback-check.ts";
import { WatchMultiplexer } from "./watch-multiplexer.ts";
import type { WatchCarrier, Watcher } from "./watcher.ts";

const BACKOFF: Backoff = { minMs: 20, maxMs: 2000 };

export interface WatchStreamOptions {
  /** If true, a member that has lost its leader closes the stream, so that the watches move to another member. */
  readonly requireLeader: boolean;
}

export class WatchStream implements WatchCarrier, StreamPolicy {
  readonly #caller: Caller;
  readonly #metadata: Readonly<Record<string, string>> | undefined;
  readonly #watchers: WatchMultiplexer<Watcher>;
  readonly #rollbacks: RollbackCheck<Watcher>;
  readonly #stream: ReopeningStream;
  /** The channel of the most recent stream. */
  #channel: GrpcChannel | undefined;
  /** The auth token of the most recent stream. */
  #token: string | undefined;
  /** True if the server has rejected the stream's token. The stream then serves only its running watches. */
  #isTokenStale = false;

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
    this.#stream = new ReopeningStream(caller.clock, this);
    caller.register(this);
  }

  get takesWatches(): boolean {
    return !this.#isTokenStale;
  }

  has(watcher: Watcher): boolean {
    return this.#watchers.all.has(watcher);
  }

  add(watcher: Watcher): void {
    if (this.#stream.isClosed) {
      watcher.fail(closedError());
      return;
    }
    this.#watchers.add(watcher);
    if (this.#stream.call !== undefined) this.#watchers.create(watcher);
    else this.#stream.wake();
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
    this.#stream.call?.send(WatchRequestCodec.encode(request));
  }

  #sendCreate(watcher: Watcher, watchId: number): void {
    // Request fragments only if the message size is limited. etcd's time to fragment a response is quadratic in the
    // number of events: over a minute for 50,000.
    const fragment = this.#caller.pool.limitsMessages;
    this.#send({ createRequest: { ...watcher.createRequest, fragment, watchId } });
  }

  needsStream(): boolean {
    return this.#watchers.all.size > 0;
  }

  async connect(): Promise<CallOpener> {
    const channel = await channelAfterLogin(this.#caller, this.#channel);
    return (listener) => {
      this.#channel = channel;
      this.#token = this.#caller.tokens?.token;
      return channel.open(WatchService.watch.path, listener, { metadata: this.#metadata });
    };
  }

  onOpen(call: GrpcClientCall): void {
    for (const watcher of this.#watchers.all) this.#watchers.create(watcher);
    void reopenAfterLogin(this.#caller, this.#channel!, {
      isSilent: () => this.#stream.call === call && this.#watchers.running.size === 0,
      reopen: () => {
        this.#stop();
        this.#stream.wake();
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
    if (!canceled) this.#stream.resetBackoff();
    const watcher = this.#watchers.onCreated(response);
    if (watcher === undefined) return;
    if (!canceled) {
      this.#rollbacks.onCreated(watcher, response.header?.revision ?? 0);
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
    this.#stream.stop();
    this.#lost(error);
    return true;
  }

  onEnd(status: CallStatus): void {
    this.#lost(errorOfStatus(status));
  }

  onOpenFailure(error: unknown): void {
    this.#lost(asEtcdError(error));
  }

  #lost(error: EtcdError): void {
    this.#resetStreamState();
    if (!this.needsStream()) return;
    const { tokens, pool } = this.#caller;
    if (tokens !== undefined && isStaleToken(error)) tokens.forget(this.#token);
    else if (!isTransient(error) && !pool.hasOtherFor(error)) {
      // Iterate over a copy. Watches that the error listeners start get a new stream and must not fail.
      for (const watcher of [...this.#watchers.all]) watcher.fail(error);
      return;
    }
    if (error.kind === "NotConnected" && this.#stream.delayMs === BACKOFF.maxMs) this.#caller.warn(error);
    this.#stream.retry(BACKOFF);
    // Iterate over a copy, or a listener that restarts its watch would be notified of this disconnect forever.
    for (const watcher of [...this.#watchers.all]) if (!watcher.isEnded) watcher.onDisconnected(error);
  }

  #stop(): void {
    this.#stream.stop();
    this.#channel = undefined;
    this.#resetStreamState();
  }

  #resetStreamState(): void {
    this.#watchers.reset();
    this.#isTokenStale = false;
  }

  /** Fails all watches when the client closes. */
  closeWith(error: EtcdError): void {
    this.#stream.close();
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
