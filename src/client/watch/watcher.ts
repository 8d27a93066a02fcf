/**
 * The user's handle to one watch: an async iterator and an event emitter. It tracks the revision to resume from, so the
 * underlying stream can break at any time without events being lost or repeated.
 *
 * Invariant: every event below `nextRevision` has been delivered or queued, and no event at or above it has.
 */
import { EventEmitter } from "node:events";
import { queueMicrotask } from "../../base/io/clock.ts";
import { type Event, EventType } from "../../base/proto/generated/kv.ts";
import { FilterType, type WatchCreateRequest, type WatchResponse } from "../../base/proto/generated/rpc.ts";
import type { Init } from "../../base/proto/message-codec.ts";
import { lookUpOption } from "../argument-checks.ts";
import { isStaleToken } from "../connection/token-keeper.ts";
import { abortedError, asEtcdError, type EtcdError, errorOfText, WatchCompactedError } from "../errors.ts";
import type { KeyPrefix, KeySelector } from "../kv/key-range.ts";
import { copiedBytes, type Header, headerOf, KeyValue, NO_HEADER } from "../kv/key-value.ts";
import { emitSafely, forgetAborted, whenAborted } from "../listeners.ts";
import { EventQueue } from "./event-queue.ts";
import { rollbackText } from "./rollback-check.ts";
import { type Rollback, WatchPosition } from "./watch-position.ts";
import type { WatchEvent, WatcherEventMap, WatchOptions } from "./watch-types.ts";

const QUEUE_MAX = 10_000;
const FILTERS = { put: FilterType.NOPUT, delete: FilterType.NODELETE } as const;

/** The stream that carries watches. */
export interface WatchCarrier {
  /** Creates the watch on the server, starting at its `nextRevision`. */
  add(watcher: Watcher): void;
  /** Cancels the watch on the server. */
  remove(watcher: Watcher): void;
  requestProgress(): void;
  /**
   * Recreates the watch with a new token after the server rejected the old one. Returns false if the client has no
   * credentials.
   */
  renewToken(error: EtcdError, watcher: Watcher): boolean;
}

/** A watch as an async iterator of events and as an event emitter: `client.watch(selector)`. */
export class Watcher extends EventEmitter<WatcherEventMap> implements AsyncIterableIterator<WatchEvent> {
  readonly #carrier: WatchCarrier;
  readonly #prefix: KeyPrefix;
  readonly #request: Init<WatchCreateRequest>;
  readonly #options: WatchOptions;
  readonly #queue: EventQueue;
  readonly #onAbort: (() => void) | undefined;
  readonly #position: WatchPosition;
  /** The header of the last response that had events. */
  #header: Header = NO_HEADER;
  /** True once events are emitted to listeners. Until there is a listener or a reader, events are queued. */
  #emits = false;
  /** The store's revision when the server created the watch. */
  #createdRevision = 0;
  #fragments: Event[] | undefined;
  #established: PromiseWithResolvers<number> = Promise.withResolvers();
  /** True once {@link established} has been accessed. */
  #isAwaited = false;
  /** The error that ended the watch, if any. */
  #error: EtcdError | undefined;

  /**
   * Use `client.watch()`.
   * @internal
   */
  constructor(carrier: WatchCarrier, prefix: KeyPrefix, selector: KeySelector, options: WatchOptions) {
    super();
    this.#carrier = carrier;
    this.#prefix = prefix;
    this.#request = watchRequest(prefix, selector, options);
    this.#options = options;
    this.#queue = new EventQueue(options.queueMax ?? QUEUE_MAX, {
      pause: () => carrier.remove(this),
      resume: () => carrier.add(this),
    });
    this.#position = new WatchPosition(this.#request.key!, options.startRevision ?? 0);
    // Awaiting `established` is optional, so its rejection must not count as unhandled.
    this.#established.promise.catch(() => undefined);
    const { signal } = options;
    this.#onAbort = signal === undefined ? undefined : () => this.fail(abortedError(signal));
    if (signal?.aborted === true) this.#end(abortedError(signal));
    else if (this.#onAbort !== undefined) whenAborted(signal, this.#onAbort);
    EventEmitter.prototype.on.call(this, "newListener", (name: string | symbol) => {
      if (name === "event" || name === "put" || name === "delete" || name === "batch") this.#startEmitting();
    });
  }

  /** All events up to this revision have been delivered or queued. It is 0 before the watch starts. */
  get revision(): number {
    return this.#position.revision;
  }

  /** The revision from which the watch would resume. It is 0 until the server has chosen the start revision. */
  get nextRevision(): number {
    return this.#position.nextRevision;
  }

  get isEnded(): boolean {
    return this.#queue.isEnded;
  }

  /**
   * Resolves to the store's revision when the server first creates the watch. Rejects if the watch ends before that.
   */
  get established(): Promise<number> {
    this.#isAwaited = true;
    return this.#established.promise;
  }

  /** Requests a progress notification for all watches of this client. It arrives as a `progress` event. */
  requestProgress(): void {
    this.#carrier.requestProgress();
  }

  /** Cancels the watch. The iterator finishes after the queued events. */
  async cancel(): Promise<void> {
    if (this.isEnded) return;
    this.#carrier.remove(this);
    this.#end(undefined);
  }

  /** The same as `cancel()`: for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.cancel();
  }

  /** Returns the watcher itself, for `for await`. */
  [Symbol.asyncIterator](): this {
    return this;
  }

  /** Returns the next event, or `done` when the watch has ended. If the watch failed, rejects with its error. */
  next(): Promise<IteratorResult<WatchEvent, undefined>> {
    return this.#queue.next();
  }

  /** Cancels the watch and drops queued events. Called when a `for await` loop exits early. */
  async return(): Promise<IteratorResult<WatchEvent, undefined>> {
    await this.cancel();
    this.#queue.clear();
    return { done: true, value: undefined };
  }

  #startEmitting(): void {
    if (this.#emits) return;
    // "newListener" fires before the listener is registered, and more listeners may follow, so wait for a microtask.
    // Events that arrive meanwhile are queued in order.
    queueMicrotask(() => {
      if (this.#emits) return;
      this.#emits = true;
      const { isRead, waiting } = this.#queue;
      // If the iterator is also in use, the queued events stay for it.
      if (!isRead) this.#queue.clear();
      if (waiting.length > 0) this.#emitBatch(waiting);
      if (!isRead) this.#queue.resume();
    });
  }

  #emitBatch(events: readonly WatchEvent[]): void {
    // Events that were queued when the watch ended are still emitted. But stop as soon as a listener cancels the watch.
    const wasEnded = this.isEnded;
    this.#emit("batch", { header: this.#header, events });
    for (const event of events) {
      if (this.isEnded === wasEnded) this.#emit("event", event);
      if (this.isEnded === wasEnded) this.#emit(event.type, event);
    }
  }

  // --- Called by the watch stream, not by users. ---------------------------------------------------------------------

  /** @internal */
  get createRequest(): Init<WatchCreateRequest> {
    return { ...this.#request, startRevision: this.#position.nextRevision };
  }

  /** @internal */
  get position(): WatchPosition {
    return this.#position;
  }

  /** @internal Called when the cluster's revision is known to be below this watch's position. */
  onRollback(rollback: Rollback): void {
    const nextRevision = rollback.createdRevision + 1;
    if (this.#options.onCompaction !== "skip") {
      this.fail(new WatchCompactedError(nextRevision, rollbackText(rollback)));
      return;
    }
    this.#carrier.remove(this);
    this.#position.rewind(rollback);
    this.#emit("compacted", nextRevision);
    if (!this.isEnded) this.#carrier.add(this);
  }

  /** @internal Called when the server has created the watch, and its position has been updated. */
  onCreated(response: WatchResponse): void {
    const { revision } = headerOf(response);
    this.#fragments = undefined;
    this.#createdRevision = revision;
    this.#established.resolve(revision);
    this.#emit("connected", this.#position.nextRevision);
  }

  /** @internal Called when the stream broke and will be reopened. */
  onDisconnected(error: EtcdError): void {
    // Drop a partly received response. The server resends all of it on the new stream.
    this.#fragments = undefined;
    this.#emit("disconnected", error);
  }

  /** @internal Handles a response with events, or a progress notification. */
  onResponse(response: WatchResponse): void {
    if (this.isEnded) return;
    let { events } = response;
    if (response.fragment) {
      this.#fragments = this.#fragments === undefined ? events : this.#fragments.concat(events);
      return;
    }
    if (this.#fragments !== undefined) {
      events = this.#fragments.concat(events);
      this.#fragments = undefined;
    }
    const { revision } = headerOf(response);
    if (events.length === 0) {
      this.onProgress(revision);
      return;
    }
    const fresh = events.filter(({ kv }) => kv !== undefined && kv.modRevision >= this.#position.nextRevision);
    if (fresh.length === 0) return;
    const converted = fresh.map((event) => this.#eventOf(event));
    this.#position.advancePast(fresh.at(-1)!.kv!.modRevision);
    this.#header = headerOf(response);
    if (this.#emits) this.#emitBatch(converted);
    if (!this.#emits || this.#queue.isRead) this.#queue.push(converted);
  }

  /**
   * @internal Handles a progress notification for the whole stream. A notification produced before this watch was
   * created can arrive after the create response. It is ignored, because it says nothing about the past events that
   * this watch has yet to receive.
   */
  onProgressOfAll(revision: number): void {
    const isCatchingUp = this.#position.nextRevision <= this.#createdRevision;
    if (isCatchingUp && revision <= this.#createdRevision) return;
    this.onProgress(revision);
  }

  /** @internal Records that there are no more events up to this revision. */
  onProgress(revision: number): void {
    if (!this.isEnded && this.#position.advancePast(revision)) this.#emit("progress", revision);
  }

  /** @internal Called when the server cancels the watch. Returns true if the stream should create it again. */
  onCanceled(response: WatchResponse): boolean {
    if (response.compactRevision !== 0) {
      if (this.#options.onCompaction === "skip") {
        this.#position.restartAt(response.compactRevision);
        this.#emit("compacted", response.compactRevision);
        return !this.isEnded;
      }
      this.fail(new WatchCompactedError(response.compactRevision));
      return false;
    }
    const error = errorOfText(response.cancelReason === "" ? "etcdserver: watch canceled" : response.cancelReason);
    if (isStaleToken(error) && this.#carrier.renewToken(error, this)) return false;
    this.fail(error);
    return false;
  }

  /** @internal Ends the watch with an error. */
  fail(error: EtcdError): void {
    if (this.isEnded) return;
    this.#carrier.remove(this);
    this.#end(error);
  }

  #eventOf(event: Event): WatchEvent {
    const kv = event.kv!;
    const { prevKv } = event;
    const isPut = event.type === EventType.PUT;
    return {
      type: isPut ? "put" : "delete",
      kv: new KeyValue(this.#prefix.strip(kv.key), kv),
      prevKv: prevKv === undefined ? undefined : new KeyValue(this.#prefix.strip(prevKv.key), prevKv),
      isCreate: isPut && kv.createRevision === kv.modRevision,
    };
  }

  #end(error: EtcdError | undefined): void {
    this.#established.reject(error ?? errorOfText("etcdserver: watch canceled"));
    this.#queue.end(error);
    if (this.#onAbort !== undefined) forgetAborted(this.#options.signal, this.#onAbort);
    this.#error = error;
    this.notifyEnd();
  }

  /** @internal */
  notifyEnd(): void {
    const error = this.#error;
    // Emitting "error" without a listener throws. That is intended if the failure would otherwise go unnoticed.
    if (error !== undefined && (this.listenerCount("error") > 0 || this.#wouldGoUnnoticed(error)))
      this.#emit("error", asEtcdError(error));
    this.#emit("end");
  }

  /**
   * True if the user would not notice this failure: there are listeners for the watch's events, but nothing reads the
   * iterator. Those listeners would wait forever and treat stale data as current.
   */
  #wouldGoUnnoticed({ kind }: EtcdError): boolean {
    const isIntended = kind === "Aborted" || kind === "ClientClosed";
    const isRejected = this.#isAwaited && this.#createdRevision === 0;
    return this.#emits && !this.#queue.isRead && !isIntended && !isRejected;
  }

  #emit<Name extends keyof WatcherEventMap>(name: Name, ...args: WatcherEventMap[Name]): void {
    emitSafely(this, name, args);
  }
}

/**
 * Builds the create request. It omits the start revision, which changes each time the watch resumes. Throws TypeError
 * for options that cannot be encoded, because failing later would also end the stream's other watches.
 */
function watchRequest(prefix: KeyPrefix, selector: KeySelector, options: WatchOptions): Init<WatchCreateRequest> {
  // With NaN as the start revision, every event would be filtered out.
  if (!Number.isInteger(options.startRevision ?? 0))
    throw new TypeError(`startRevision is no whole number: ${typeof options.startRevision} ${options.startRevision}`);
  const { key, rangeEnd } = prefix.range(selector);
  return {
    key: copiedBytes(key),
    rangeEnd: copiedBytes(rangeEnd),
    progressNotify: options.progressNotify,
    prevKv: options.prevKv,
    filters: options.ignore === undefined ? [] : [lookUpOption("ignore", options.ignore, FILTERS)],
  };
}
