/**
 * Tracks the watches that share one Watch stream: assigns their IDs, sends their create and cancel requests, and
 * matches responses to watches. The client (watch-stream.ts) and the gRPC proxy (upstream-watches.ts) both use it. The
 * stream itself is in reopening-stream.ts, and the revision at which a watch resumes in watch-position.ts.
 *
 * ```
 *   add() -> idle -- create() -> queued -- request sent -> pending -- onCreated() -> running
 * ```
 *
 * A watch is idle again after the server rejects or cancels it, and after `reset()`.
 *
 * Watch IDs are chosen here and never reused, so a late response cannot reach another watch. etcd's grpc-proxy ignores
 * them: it assigns its own, from 0, and may respond out of order. So the first create request on a stream is sent
 * alone. If its response has the requested ID, the rest are sent at once. Otherwise they are sent one at a time, as in
 * clientv3.
 */
import type { WatchResponse } from "../../base/proto/generated/rpc.ts";

/** Writes requests to the current stream. */
export interface WatchRequestSender<Watch> {
  sendCreate(watch: Watch, watchId: number): void;
  sendCancel(watchId: number): void;
}

/**
 * By how many the pending create requests may outnumber the watches. A pending request is remembered until its response
 * arrives, even if its watch was removed, whereas a queued one is dropped with its watch. The limit thus bounds memory
 * when watches come and go while the server does not respond.
 */
const ABANDONED_MAX = 1024;

export class WatchMultiplexer<Watch> {
  readonly #sender: WatchRequestSender<Watch>;
  readonly #watches = new Set<Watch>();
  /** Watches whose create request has not been sent yet. */
  #queued = new Set<Watch>();
  /** Watches that await their create response, by requested ID, oldest first. Includes removed watches. */
  #pending = new Map<number, Watch>();
  /** Watches that the server has created on the current stream, by the ID in its response. */
  #running = new Map<number, Watch>();
  #runningIds = new Map<Watch, number>();
  /** True if the last successful create response on this stream had the requested ID. */
  #serverKeepsIds = false;
  #nextId = 1;

  constructor(sender: WatchRequestSender<Watch>) {
    this.#sender = sender;
  }

  /** All watches, in any state. */
  get all(): ReadonlySet<Watch> {
    return this.#watches;
  }

  /** The running watches, by watch ID. */
  get running(): ReadonlyMap<number, Watch> {
    return this.#running;
  }

  get hasPending(): boolean {
    return this.#pending.size > 0;
  }

  isRunning(watch: Watch): boolean {
    return this.#runningIds.has(watch);
  }

  /** Registers a watch without sending anything. */
  add(watch: Watch): void {
    this.#watches.add(watch);
  }

  /** Sends the create request of a registered watch, or queues it until earlier ones have their responses. */
  create(watch: Watch): void {
    this.#queued.add(watch);
    this.#sendQueued();
  }

  /** A running watch is canceled on the server at once, and a pending one when its create response arrives. */
  remove(watch: Watch): void {
    this.#watches.delete(watch);
    this.#queued.delete(watch);
    const watchId = this.#runningIds.get(watch);
    if (watchId === undefined) return;
    this.#runningIds.delete(watch);
    this.#running.delete(watchId);
    this.#sender.sendCancel(watchId);
  }

  /** Handles a create response, successful or not. Returns its watch, unless that watch has been removed. */
  onCreated({ watchId, canceled }: WatchResponse): Watch | undefined {
    const requestedId = this.#requestedIdFor(watchId);
    const pending = this.#pending.get(requestedId);
    this.#pending.delete(requestedId);
    const watch = pending !== undefined && this.#watches.has(pending) ? pending : undefined;
    if (!canceled) {
      this.#serverKeepsIds = watchId === requestedId;
      if (watch === undefined) this.#sender.sendCancel(watchId);
      else {
        this.#running.set(watchId, watch);
        this.#runningIds.set(watch, watchId);
      }
    }
    this.#sendQueued();
    return watch;
  }

  /** Handles the server's cancellation of a watch. The watch stays registered, so it can be created again. */
  onCanceled(watch: Watch, { watchId, compactRevision }: WatchResponse): void {
    this.#running.delete(watchId);
    this.#runningIds.delete(watch);
    // A member keeps a compacted watch until the client cancels it.
    if (compactRevision !== 0) this.#sender.sendCancel(watchId);
  }

  /** Drops the state of the previous stream. The watches stay registered. */
  reset(): void {
    this.#queued = new Set();
    this.#pending = new Map();
    this.#running = new Map();
    this.#runningIds = new Map();
    this.#serverKeepsIds = false;
  }

  #sendQueued(): void {
    for (const watch of this.#queued) {
      const pendingMax = this.#serverKeepsIds ? this.#watches.size + ABANDONED_MAX : 1;
      if (this.#pending.size >= pendingMax) return;
      this.#queued.delete(watch);
      const watchId = this.#nextId++;
      this.#pending.set(watchId, watch);
      this.#sender.sendCreate(watch, watchId);
    }
  }

  /**
   * A rejection has the ID -1, and etcd's grpc-proxy assigns its own IDs. Such a response belongs to the oldest pending
   * request: a member responds in order, and a grpc-proxy gets one request at a time.
   */
  #requestedIdFor(watchId: number): number {
    if (this.#pending.has(watchId)) return watchId;
    // Only as a fallback: to find its first key, a Map scans all the deleted entries before it.
    return this.#pending.keys().next().value ?? watchId;
  }
}
