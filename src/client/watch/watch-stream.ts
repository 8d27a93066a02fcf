/**
 * Many watches of a client on one stream. When it breaks it is opened again, on another endpoint if there is one, and
 * every watch asks to go on at its own next revision.
 *
 * Watch numbers are chosen here and never used twice on a stream, so an answer that comes late cannot meet another
 * watch. A creation that is refused carries the number -1: the server answers creations in order, so it is the oldest
 * that is still open.
 *
 * etcd's grpc-proxy gives numbers of its own, from 0 on, and not in order. So the first creation of a stream is sent
 * alone; when its answer has another number, the others follow one by one, as in clientv3, and otherwise all at once.
 */

import { ownBytes } from "../../base/bytes.ts";
import { GrpcCode } from "../../base/errors/grpc-code.ts";
import type { Timer } from "../../io/clock.ts";
import type { GrpcChannel } from "../../net/transport/client/grpc-channel.ts";
import type { CallListener, CallStatus, GrpcClientCall } from "../../net/transport/client/grpc-client-call.ts";
import {
  type WatchRequest,
  WatchRequest as WatchRequestCodec,
  WatchResponse,
  WatchService,
} from "../../proto/generated/rpc.ts";
import type { Init } from "../../proto/message-codec.ts";
import type { Caller } from "../connection/caller.ts";
import { channelAfterLogin } from "../connection/reply-stream.ts";
import { isStaleToken, reopenAfterLogin } from "../connection/token-keeper.ts";
import { asEtcdError, closedError, type EtcdError, errorOfStatus } from "../errors.ts";
import { answeredCreation, creationWaits } from "./answered-creation.ts";
import type { WatchCarrier, Watcher } from "./watcher.ts";

const BACKOFF_MIN_MS = 20;
const BACKOFF_MAX_MS = 2000;

export interface WatchStreamOptions {
  /** Ends watches on a member that has lost its leader, so that they go on at another one. */
  readonly requireLeader: boolean;
}

export class WatchStream implements WatchCarrier, CallListener {
  readonly #caller: Caller;
  readonly #metadata: Readonly<Record<string, string>> | undefined;
  /** All watches, also while there is no stream. */
  readonly #watchers: Set<Watcher>;
  /** Those that the server has begun, by their numbers on the present stream. */
  #byId: Map<number, Watcher>;
  #ids: Map<Watcher, number>;
  /** By number, those whose creation is not answered yet, oldest first; also such as were given up meanwhile. */
  #creating: Map<number, Watcher>;
  /** Those whose creation has yet to be sent. */
  #unsent: Set<Watcher>;
  /** The server takes the numbers that are chosen here. */
  #takesNumbers: boolean;
  #nextId: number;
  #call: GrpcClientCall | undefined;
  /** Of the last stream. */
  #channel: GrpcChannel | undefined;
  /** That the last stream was opened with. */
  #token: string | undefined;
  /** The server no longer takes it, and the stream goes on for the watches that it has begun. */
  #isTokenStale: boolean;
  #opening: boolean;
  #timer: Timer | undefined;
  #backoffMs: number;
  /** Of the clock; no stream before it, also for watches that have come since the loss. */
  #nextOpenMs: number;
  #closed: boolean;

  constructor(caller: Caller, options: WatchStreamOptions) {
    this.#caller = caller;
    this.#metadata = options.requireLeader ? { hasleader: "true" } : undefined;
    this.#watchers = new Set();
    this.#byId = new Map();
    this.#ids = new Map();
    this.#creating = new Map();
    this.#unsent = new Set();
    this.#takesNumbers = false;
    this.#nextId = 1;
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
    return this.#watchers.has(watcher);
  }

  add(watcher: Watcher): void {
    if (this.#closed) {
      watcher.fail(closedError());
      return;
    }
    this.#watchers.add(watcher);
    if (this.#call !== undefined) this.#create(watcher);
    else this.#open();
  }

  remove(watcher: Watcher): void {
    this.#watchers.delete(watcher);
    this.#unsent.delete(watcher);
    const id = this.#ids.get(watcher);
    if (id !== undefined) {
      this.#ids.delete(watcher);
      this.#byId.delete(id);
      this.#send({ cancelRequest: { watchId: id } });
    }
    if (this.#watchers.size === 0) this.#stop();
  }

  requestProgress(): void {
    this.#send({ progressRequest: {} });
  }

  #send(request: Init<WatchRequest>): void {
    this.#call?.send(WatchRequestCodec.encode(request));
  }

  #create(watcher: Watcher): void {
    this.#unsent.add(watcher);
    this.#sendCreations();
  }

  #sendCreations(): void {
    for (const watcher of this.#unsent) {
      if (creationWaits(this.#creating.size, this.#watchers.size, this.#takesNumbers)) return;
      this.#unsent.delete(watcher);
      const id = this.#nextId++;
      this.#creating.set(id, watcher);
      // etcd's time to cut a response into fragments is quadratic in its events: over a minute for 50,000.
      const fragment = this.#caller.pool.limitsMessages;
      this.#send({ createRequest: { ...watcher.createRequest, fragment, watchId: id } });
    }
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
    // Not a moment later: a watch that comes after what is decided here has to open the stream itself.
    this.#opening = false;
    // Meanwhile the last watch may have gone, or the client.
    if (this.#closed || this.#watchers.size === 0) return;
    const options = this.#metadata === undefined ? undefined : { metadata: this.#metadata };
    this.#channel = channel;
    this.#token = this.#caller.tokens?.token;
    const call = channel.open(WatchService.watch.path, this, options);
    this.#call = call;
    for (const watcher of this.#watchers) this.#create(watcher);
    void reopenAfterLogin(this.#caller, channel, {
      isSilent: () => this.#call === call && this.#ids.size === 0,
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
      // Progress of all watches of the stream.
      const revision = response.header?.revision ?? 0;
      for (const watcher of this.#byId.values()) watcher.onProgressOfAll(revision);
      return;
    }
    const watcher = this.#byId.get(watchId);
    if (watcher === undefined) return;
    if (response.canceled) {
      this.#byId.delete(watchId);
      this.#ids.delete(watcher);
      // A member keeps a compacted watch until it is cancelled.
      if (response.compactRevision !== 0) this.#send({ cancelRequest: { watchId } });
      if (watcher.onCanceled(response)) this.#create(watcher);
    } else watcher.onResponse(response);
  }

  #onCreated(response: WatchResponse): void {
    const { watchId, canceled } = response;
    const id = answeredCreation(this.#creating, watchId);
    const created = this.#creating.get(id);
    const watcher = created !== undefined && this.#watchers.has(created) ? created : undefined;
    this.#creating.delete(id);
    if (!canceled) {
      this.#backoffMs = 0;
      this.#takesNumbers = watchId === id;
      if (watcher === undefined) this.#send({ cancelRequest: { watchId } });
      else {
        this.#byId.set(watchId, watcher);
        this.#ids.set(watcher, watchId);
      }
    }
    this.#sendCreations();
    if (!canceled) watcher?.onCreated(response);
    else if (watcher?.onCanceled(response)) this.#create(watcher);
  }

  /**
   * Its token was refused: gives back the watches that have yet to begin. Undefined when none runs, or there is no
   * other token to be had.
   */
  keepOnlyRunning(): Watcher[] | undefined {
    const { tokens } = this.#caller;
    if (tokens === undefined || this.#ids.size === 0) return undefined;
    tokens.forget(this.#token);
    this.#isTokenStale = true;
    const waiting = [...this.#watchers].filter((watcher) => !this.#ids.has(watcher));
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
    // One that was given up for another says no more.
    if (this.#call === undefined) return;
    this.#call = undefined;
    this.#lost(errorOfStatus(status));
  }

  #lost(error: EtcdError): void {
    this.#forgetNumbers();
    if (this.#closed || this.#watchers.size === 0) return;
    const { tokens, clock, pool } = this.#caller;
    if (tokens !== undefined && isStaleToken(error)) tokens.forget(this.#token);
    else if (!isPassing(error) && !pool.hasOtherFor(error)) {
      // Not those that are begun by whoever hears of it: they get a stream of their own.
      for (const watcher of [...this.#watchers]) watcher.fail(error);
      return;
    }
    if (error.kind === "NotConnected" && this.#backoffMs === BACKOFF_MAX_MS) this.#caller.warn(error);
    this.#backoffMs = Math.min(BACKOFF_MAX_MS, Math.max(BACKOFF_MIN_MS, this.#backoffMs * 2));
    this.#nextOpenMs = clock.now() + this.#backoffMs;
    this.#open();
    // Nor here: a listener that begins its watch anew would hear of this loss for ever.
    for (const watcher of [...this.#watchers]) if (!watcher.isEnded) watcher.onDisconnected(error);
  }

  #stop(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#channel = undefined;
    const call = this.#call;
    this.#call = undefined;
    this.#forgetNumbers();
    call?.cancel();
  }

  /** Those of the stream that is no more. */
  #forgetNumbers(): void {
    this.#byId = new Map();
    this.#ids = new Map();
    this.#creating = new Map();
    this.#unsent = new Set();
    this.#takesNumbers = false;
    this.#isTokenStale = false;
  }

  /** The client was closed. */
  closeWith(error: EtcdError): void {
    this.#closed = true;
    for (const watcher of this.#watchers) watcher.fail(error);
    this.#stop();
  }
}

/** clientv3 gives up on anything but these. */
function isPassing(error: EtcdError): boolean {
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
