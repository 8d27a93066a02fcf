/**
 * One watch as its user sees it: an async iterator and an event emitter. It knows at which revision it goes on, so that
 * the stream below it may break at any time: nothing is told twice and nothing is left out.
 *
 * Invariant: all events below `nextRevision` were handed to the user or wait in the queue; none at or above it.
 */
import { EventEmitter } from "node:events";
import { type Settlement, settlement } from "../../base/settlement.ts";
import { queueMicrotask } from "../../io/clock.ts";
import { type Event, EventType } from "../../proto/generated/kv.ts";
import { FilterType, type WatchCreateRequest, type WatchResponse } from "../../proto/generated/rpc.ts";
import type { Init } from "../../proto/message-codec.ts";
import { chosen } from "../argument-checks.ts";
import { isStaleToken } from "../connection/token-keeper.ts";
import { abortedError, asEtcdError, type EtcdError, errorOfText, WatchCompactedError } from "../errors.ts";
import type { KeyPrefix, KeySelector } from "../kv/key-range.ts";
import { type Header, headerOf, KeyValue, keptBytes, NO_HEADER } from "../kv/key-value.ts";
import { forgetAborted, tell, whenAborted } from "../listeners.ts";
import { EventQueue } from "./event-queue.ts";
import type { WatchEvent, WatcherEventMap, WatchOptions } from "./watch-types.ts";

const QUEUE_MAX = 10_000;
const FILTERS = { put: FilterType.NOPUT, delete: FilterType.NODELETE } as const;

/** The stream that carries watches. */
export interface WatchCarrier {
  /** Asks the server for the watch, from its `nextRevision` on. */
  add(watcher: Watcher): void;
  /** Asks the server to end it. */
  remove(watcher: Watcher): void;
  requestProgress(): void;
  /**
   * The server no longer takes the token: asks for the watch again with a new one. False when there is none to be had.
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
  #nextRevision: number;
  #revision: number;
  /** Of the last answer with events. */
  #header: Header;
  /** Events go to listeners; before the first one or a reader is there they wait. */
  #emits: boolean;
  /** Revision of the store when the server began the watch. */
  #createdRevision: number;
  #fragments: Event[] | undefined;
  #established: Settlement<number>;
  /** Somebody has asked for {@link established}. */
  #isAwaited: boolean;
  /** What it has ended with. */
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
    this.#nextRevision = options.startRevision ?? 0;
    this.#revision = 0;
    this.#header = NO_HEADER;
    this.#emits = false;
    this.#createdRevision = 0;
    this.#fragments = undefined;
    this.#established = settlement();
    this.#isAwaited = false;
    this.#error = undefined;
    // Nobody has to wait for it.
    this.#established.promise.catch(() => undefined);
    const { signal } = options;
    this.#onAbort = signal === undefined ? undefined : () => this.fail(abortedError(signal));
    if (signal?.aborted === true) this.#end(abortedError(signal));
    else if (this.#onAbort !== undefined) whenAborted(signal, this.#onAbort);
    EventEmitter.prototype.on.call(this, "newListener", (name: string | symbol) => {
      if (name === "event" || name === "put" || name === "delete" || name === "batch") this.#startEmitting();
    });
  }

  /** Everything up to this revision has been told or waits to be read; 0 before the watch began. */
  get revision(): number {
    return this.#revision;
  }

  /** The revision at which the watch goes on; 0 while that is up to the server. */
  get nextRevision(): number {
    return this.#nextRevision;
  }

  get isEnded(): boolean {
    return this.#queue.isEnded;
  }

  /**
   * Resolves with the store's revision once the server has begun the watch for the first time. Rejects when it never
   * will.
   */
  get established(): Promise<number> {
    this.#isAwaited = true;
    return this.#established.promise;
  }

  /** Asks the server how far all watches of this client have come; `progress` tells. */
  requestProgress(): void {
    this.#carrier.requestProgress();
  }

  /** Ends the watch; the iterator ends after what is queued. */
  async cancel(): Promise<void> {
    if (this.isEnded) return;
    this.#carrier.remove(this);
    this.#end(undefined);
  }

  /** The same as `cancel()`: for `await using`. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.cancel();
  }

  /** The watcher itself: for `for await`. */
  [Symbol.asyncIterator](): this {
    return this;
  }

  /** The next event; `done` when the watch has ended. Rejects with what the watch failed with. */
  next(): Promise<IteratorResult<WatchEvent, undefined>> {
    return this.#queue.next();
  }

  /** Ends the watch: what leaving a `for await` calls. */
  async return(): Promise<IteratorResult<WatchEvent, undefined>> {
    await this.cancel();
    this.#queue.clear();
    return { done: true, value: undefined };
  }

  #startEmitting(): void {
    if (this.#emits) return;
    // The listener is not registered yet; and others may be about to be. What comes until then waits behind the others.
    queueMicrotask(() => {
      if (this.#emits) return;
      this.#emits = true;
      const { isRead, waiting } = this.#queue;
      // A reader that was there before gets them as well.
      if (!isRead) this.#queue.clear();
      if (waiting.length > 0) this.#emitBatch(waiting);
      if (!isRead) this.#queue.resume();
    });
  }

  #emitBatch(events: readonly WatchEvent[]): void {
    // What waited when the watch ended is still told, but nothing after a listener has ended it.
    const wasEnded = this.isEnded;
    tell(this, "batch", { header: this.#header, events });
    for (const event of events) {
      if (this.isEnded === wasEnded) tell(this, "event", event);
      if (this.isEnded === wasEnded) tell(this, event.type, event);
    }
  }

  // --- What the stream below tells. Not for users. -------------------------------------------------------------------

  /** @internal */
  get createRequest(): Init<WatchCreateRequest> {
    return { ...this.#request, startRevision: this.#nextRevision };
  }

  /** @internal The server has begun it. */
  onCreated(response: WatchResponse): void {
    const { revision } = headerOf(response);
    this.#fragments = undefined;
    this.#createdRevision = revision;
    if (this.#nextRevision === 0) {
      // It begins behind the revision that the server answers with.
      this.#nextRevision = revision + 1;
      this.#revision = revision;
    }
    this.#established.resolve(revision);
    tell(this, "connected", this.#nextRevision);
  }

  /** @internal The stream broke; it comes back. */
  onDisconnected(error: EtcdError): void {
    // The rest of it will not come: it is sent again as a whole.
    this.#fragments = undefined;
    tell(this, "disconnected", error);
  }

  /** @internal Events, progress. */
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
    const fresh = events.filter(({ kv }) => kv !== undefined && kv.modRevision >= this.#nextRevision);
    if (fresh.length === 0) return;
    const told = fresh.map((event) => this.#eventOf(event));
    this.#revision = fresh.at(-1)!.kv!.modRevision;
    this.#nextRevision = this.#revision + 1;
    this.#header = headerOf(response);
    if (this.#emits) this.#emitBatch(told);
    if (!this.#emits || this.#queue.isRead) this.#queue.push(told);
  }

  /**
   * @internal All watches of the stream have come so far. An answer from before this watch was created may arrive after
   * its creation: it says nothing about the events that this watch still has to catch up with.
   */
  onProgressOfAll(revision: number): void {
    const isCatchingUp = this.#nextRevision <= this.#createdRevision;
    if (isCatchingUp && revision <= this.#createdRevision) return;
    this.onProgress(revision);
  }

  /** @internal Nothing happened up to this revision. */
  onProgress(revision: number): void {
    if (this.isEnded || revision + 1 < this.#nextRevision) return;
    this.#revision = revision;
    this.#nextRevision = revision + 1;
    tell(this, "progress", revision);
  }

  /** @internal The server ended it. Returns true when it is to be asked for again. */
  onCanceled(response: WatchResponse): boolean {
    if (response.compactRevision !== 0) {
      if (this.#options.onCompaction === "skip") {
        this.#nextRevision = response.compactRevision;
        tell(this, "compacted", response.compactRevision);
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

  /** @internal Ends it with an error. */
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
    this.tellEnd();
  }

  /** @internal */
  tellEnd(): void {
    const error = this.#error;
    // Without a listener the emitter throws.
    if (error !== undefined && (this.listenerCount("error") > 0 || this.#isUnheard(error)))
      tell(this, "error", asEtcdError(error));
    tell(this, "end");
  }

  /** There are listeners for events alone: they would wait for ever, and take what they know for the present. */
  #isUnheard({ kind }: EtcdError): boolean {
    const isAsked = kind === "Aborted" || kind === "ClientClosed";
    const isRejected = this.#isAwaited && this.#createdRevision === 0;
    return this.#emits && !this.#queue.isRead && !isAsked && !isRejected;
  }
}

/**
 * Without the revision, which moves on. Throws TypeError for options that cannot be sent: later that would end the
 * other watches of the stream too.
 */
function watchRequest(prefix: KeyPrefix, selector: KeySelector, options: WatchOptions): Init<WatchCreateRequest> {
  // No event is at or above NaN.
  if (!Number.isInteger(options.startRevision ?? 0))
    throw new TypeError(`startRevision is no whole number: ${typeof options.startRevision} ${options.startRevision}`);
  const { key, rangeEnd } = prefix.range(selector);
  return {
    key: keptBytes(key),
    rangeEnd: keptBytes(rangeEnd),
    progressNotify: options.progressNotify,
    prevKv: options.prevKv,
    filters: options.ignore === undefined ? [] : [chosen("ignore", options.ignore, FILTERS)],
  };
}
