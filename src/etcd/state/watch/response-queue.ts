/**
 * A watch stream's queue of unsent responses, which is limited in bytes and in events.
 *
 * A change takes one queue entry per bundle (`watcher-group.ts`), however many watchers the bundle has. While the
 * stream lags, new changes are merged into the bundle's newest entry, so a slower client gets fewer, larger messages. A
 * control response (one without events) is a barrier: later changes are never merged into an entry before it.
 *
 * `onReady()` is called once when the queue becomes non-empty. The stream's owner then calls the hub's `take()`, at its
 * own pace, until it returns undefined. A slow client delays no other client: when its queue is full, its watchers
 * become unsynced, and they catch up from the store once the queue is less than half full.
 *
 * Accounting: each entry is charged a constant. An event shared by consecutive entries is charged its bytes once per
 * stream. The event count works the same way, and a block (one buffer of several events) counts as one. The count is
 * limited because the objects of a 30-byte event take 370 bytes of heap.
 */
import { filledArray } from "../../../base/collections/filled-array.ts";
import type { EncodedEvent } from "./event-bytes.ts";
import { type Recipient, type RecipientBundle, WatchResponse } from "./watch-response.ts";

/** Bytes charged for a queue entry, in addition to its events. */
const RESPONSE_BYTES = 160;
/**
 * No further revision is merged into an entry that has reached either limit. Merging helps because a Go client spends
 * more time per message than on its events.
 */
const JOINED_EVENTS_MAX = 200;
const JOINED_BYTES_MAX = 12 * 1024;
/** One stream's queue limit while {@link QueueOptions.totalBytesMax} is exceeded. */
const SHARE_BYTES = 64 * 1024;
/** The limit on one stream's queued events, whose objects then take 8 MB. */
const QUEUED_EVENTS_MAX = 20_000;
/** Replaces `QUEUED_EVENTS_MAX` while {@link QueueOptions.totalEventsMax} is exceeded. */
const SHARE_EVENTS = 1000;
/**
 * Replaces `SHARE_EVENTS` while the client is not reading. 300 such streams with 1000 events each filled a 96 MB heap.
 */
const BLOCKED_SHARE_EVENTS = 16;
/** A ring buffer that grew beyond this many slots is freed when it becomes empty. */
const RING_SLOTS_KEPT = 64;
const RING_SLOTS_MIN = 4;

export interface QueueOptions {
  /** Size limit of this stream's queue. */
  readonly queuedBytesMax: number;
  /**
   * Once all streams together have queued this many bytes, each is limited to a small share. Otherwise two thousand
   * streams that no client reads could exhaust any heap.
   */
  totalBytesMax: number;
  /** Like `totalBytesMax`, for the number of events. */
  readonly totalEventsMax: number;
  /** Once this many messages are queued, changes of new revisions are merged into queued responses. */
  readonly joinFrom: number;
  /** Totals over the queues of all the hub's streams. Each stream updates them. */
  readonly total: { bytes: number; events: number };
}

export abstract class ResponseQueue {
  /**
   * True while the client is not reading (back-pressure). The owner sets it, and resumes taking responses after
   * clearing it.
   */
  blocked = false;
  readonly #options: QueueOptions;
  /** The queue, as a ring buffer whose size is a power of two. `#count` slots are in use, starting at `#head`. */
  #ring: (WatchResponse | undefined)[] = filledArray(RING_SLOTS_MIN, undefined);
  #head = 0;
  #count = 0;
  #queuedResponses = 0;
  #queuedBytes = 0;
  #queuedEvents = 0;
  #replyBytes = 0;
  #barriers = 0;
  #signaled = false;
  #newestCharged: EncodedEvent | undefined;
  #closed = false;

  constructor(options: QueueOptions) {
    this.#options = options;
  }

  protected abstract onReady(): void;

  get closed(): boolean {
    return this.#closed;
  }

  /** Bytes charged for queued responses and for responses that a catch-up is still building. */
  get queuedBytes(): number {
    return this.#queuedBytes;
  }

  /**
   * The part of `queuedBytes` that is control responses. The queue limit does not apply to them, because every request
   * received must get its response.
   */
  get replyBytes(): number {
    return this.#replyBytes;
  }

  /** Number of queued messages. A response counts once per recipient. */
  get queuedResponses(): number {
    return this.#queuedResponses;
  }

  /** True when the queue is at its limit and accepts no events of a new revision. */
  get full(): boolean {
    return this.#queuedBytes >= this.#bytesMax || this.#queuedEvents >= this.#eventsMax;
  }

  /** True when the queue is less than half full, so that unsynced watchers may catch up. */
  get hasSpace(): boolean {
    return this.#queuedBytes * 2 < this.#bytesMax && this.#queuedEvents * 2 < this.#eventsMax;
  }

  get #bytesMax(): number {
    const { queuedBytesMax, totalBytesMax, total } = this.#options;
    return total.bytes < totalBytesMax ? queuedBytesMax : Math.min(queuedBytesMax, SHARE_BYTES);
  }

  get #eventsMax(): number {
    const { totalEventsMax, total } = this.#options;
    if (total.events < totalEventsMax) return QUEUED_EVENTS_MAX;
    return this.blocked ? BLOCKED_SHARE_EVENTS : SHARE_EVENTS;
  }

  #hold(bytes: number, events: number): void {
    const { total } = this.#options;
    this.#queuedBytes += bytes;
    this.#queuedEvents += events;
    total.bytes += bytes;
    total.events += events;
  }

  /**
   * Creates an "open" response, in which a catch-up collects one watcher's events. It is charged to the stream but not
   * queued yet.
   */
  openResponse(watcher: Recipient, headerRevision: number, first: EncodedEvent): WatchResponse {
    const response = new WatchResponse(watcher.id, headerRevision, watcher, [first]);
    response.eventCount = first.count;
    response.eventsBytes = first.bytes;
    response.chargedBytes = RESPONSE_BYTES;
    this.#hold(RESPONSE_BYTES, 0);
    this.#charge(response, first);
    return response;
  }

  /**
   * Merges a change into the bundle's newest queued response: always if the revision is the same, and otherwise only if
   * the stream lags. Returns false if the change needs a new response.
   */
  join(bundle: RecipientBundle, encoded: EncodedEvent, revision: number): boolean {
    const { tail } = bundle;
    if (tail === undefined) return false;
    if (tail.headerRevision !== revision) {
      if (tail.barriers !== this.#barriers || this.#queuedResponses < this.#options.joinFrom) return false;
      if (tail.eventCount >= JOINED_EVENTS_MAX || tail.eventsBytes >= JOINED_BYTES_MAX) return false;
      tail.headerRevision = revision;
    }
    this.addEvent(tail, encoded);
    return true;
  }

  /** Queues a change for all watchers of a bundle. */
  enqueueShared(bundle: RecipientBundle, encoded: EncodedEvent, revision: number): void {
    const recipients = bundle.lend();
    const response = this.openResponse(recipients[0]!, revision, encoded);
    response.bundle = bundle;
    response.recipients = recipients;
    response.barriers = this.#barriers;
    bundle.tail = response;
    this.#enqueue(response, recipients.length);
  }

  /** Appends an event to an open or queued response, and charges the stream for it. */
  addEvent(response: WatchResponse, encoded: EncodedEvent): void {
    response.events.push(encoded);
    response.eventCount += encoded.count;
    response.eventsBytes += encoded.bytes;
    this.#charge(response, encoded);
  }

  #charge(response: WatchResponse, encoded: EncodedEvent): void {
    if (this.#newestCharged === encoded) return;
    this.#newestCharged = encoded;
    response.chargedBytes += encoded.bytes;
    response.chargedEvents++;
    this.#hold(encoded.bytes, 1);
  }

  /** Lowers the charged event count after events of an open response were merged into blocks. */
  recount(response: WatchResponse): void {
    const fewer = Math.max(0, response.chargedEvents - response.events.length);
    response.chargedEvents -= fewer;
    this.#hold(0, -fewer);
  }

  /** Refunds the charge for a response that will not be sent. */
  dropResponse(response: WatchResponse): void {
    this.#hold(-response.chargedBytes, -response.chargedEvents);
    this.#newestCharged = undefined;
  }

  /** Queues a response made by {@link openResponse} for its one watcher. */
  enqueueSingle(response: WatchResponse): void {
    this.#barriers++;
    this.#enqueue(response, 1);
  }

  #enqueue(response: WatchResponse, messages: number): void {
    this.#queuedResponses += messages;
    if (this.#count === this.#ring.length) this.#grow();
    this.#ring[(this.#head + this.#count++) & (this.#ring.length - 1)] = response;
    if (this.#signaled) return;
    this.#signaled = true;
    this.onReady();
  }

  #grow(): void {
    const { length } = this.#ring;
    const grown: (WatchResponse | undefined)[] = [];
    for (let i = 0; i < length * 2; i++)
      grown.push(i < length ? this.#ring[(this.#head + i) & (length - 1)] : undefined);
    this.#ring = grown;
    this.#head = 0;
  }

  /** Queues a response that carries no events. */
  enqueueControl(response: WatchResponse): void {
    response.chargedBytes = RESPONSE_BYTES;
    this.#hold(RESPONSE_BYTES, 0);
    this.#replyBytes += RESPONSE_BYTES;
    this.#barriers++;
    this.#enqueue(response, 1);
  }

  /**
   * Returns the next response, which is valid until the next call because all its recipients share one object. Returns
   * undefined if the queue is empty, which re-arms `onReady`. Only the hub calls this.
   */
  shift(): WatchResponse | undefined {
    if (this.#count === 0) {
      if (this.#ring.length > RING_SLOTS_KEPT) this.#ring = filledArray(RING_SLOTS_MIN, undefined);
      this.#head = 0;
      this.#signaled = false;
      this.#newestCharged = undefined;
      return undefined;
    }
    const response = this.#ring[this.#head]!;
    const { recipients } = response;
    this.#queuedResponses--;
    if (recipients.length > 0) {
      const watcher = recipients[response.deliveredCount++]!;
      response.watcher = watcher;
      response.watchId = watcher.id;
      if (response.deliveredCount === 1) seal(response);
      if (response.deliveredCount < recipients.length) return response;
    }
    this.#ring[this.#head] = undefined;
    this.#head = (this.#head + 1) & (this.#ring.length - 1);
    this.#count--;
    this.#hold(-response.chargedBytes, -response.chargedEvents);
    if (response.events.length === 0) this.#replyBytes -= RESPONSE_BYTES;
    return response;
  }

  /** Drops the queue. `onReady` is not called afterwards. */
  close(): void {
    this.#closed = true;
    this.#signaled = true;
    this.#ring = filledArray(RING_SLOTS_MIN, undefined);
    this.#head = 0;
    this.#count = 0;
    this.#queuedResponses = 0;
    this.#hold(-this.#queuedBytes, -this.#queuedEvents);
    this.#replyBytes = 0;
    this.#newestCharged = undefined;
  }
}

/** Prevents further events from being merged into a response, once its first message is being sent. */
function seal(response: WatchResponse): void {
  const bundle = response.bundle!;
  if (bundle.tail === response) bundle.tail = undefined;
  response.bundle = undefined;
}
