/**
 * The watch hub delivers every change of the key space to the streams that watch it. Keeps the behaviour of etcd
 * server/storage/mvcc/watchable_store.go and watcher_group.go.
 *
 * Invariants:
 * - A watcher sees each change in its range from its start revision on exactly once and in order. All changes of one
 *   revision arrive in one response, unless it is fragmented. A response holds one revision while its stream keeps up,
 *   and several when the stream lags. etcd is similar: its streams hold 128 responses before their watchers have to
 *   catch up.
 * - Every change up to the hub's revision has been queued for a synced watcher. So a progress response, which is queued
 *   after those events, never overtakes one.
 * - `notify` never waits, and buffers nothing for a stream whose queue is full. That stream's watchers become unsynced
 *   and read the history later in slices (one per `catchUp` call), up to 512 per scan. The same happens to range
 *   watchers when a write has too many changes (`synced-watchers.ts`).
 *
 * `notify` must be called once per write transaction, in revision order, before control returns to the event loop.
 */

import { assert, unreachable } from "../../../base/assert.ts";
import type { Sequence } from "../../../base/collections/sequence.ts";
import { TransientSet } from "../../../base/collections/transient-set.ts";
import { ETCD_ERRORS } from "../../../base/errors/etcd-error.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import type { EventSource } from "./event-source.ts";
import type { QueueOptions } from "./response-queue.ts";
import { type EarlyResumption, harmedByResuming } from "./resume-point.ts";
import { SyncedWatchers } from "./synced-watchers.ts";
import { UnsyncedWatchers } from "./unsynced-watchers.ts";
import { controlResponse, INVALID_WATCH_ID, type WatchResponse } from "./watch-response.ts";
import { Watcher, WatcherState, type WatchSignals, type WatchSpec, WatchStream } from "./watcher.ts";

/** Default size limit of one stream's queue. */
const QUEUED_BYTES_MAX: number = 8 * 1024 * 1024;

/** Default size limit of all queues together. */
const TOTAL_BYTES_MAX: number = 256 * 1024 * 1024;

/**
 * Default of {@link WatchHubOptions.joinFrom}. It is etcd's chanBufLen: the number of single-revision responses that an
 * etcd stream buffers.
 */
const JOIN_FROM = 128;

/**
 * Default work limit per turn ({@link WatchHubOptions.looksMax}): enough to deliver 128 puts to almost 2000 streams.
 */
export const LOOKS_MAX = 250_000;

/**
 * Number of closed streams' watchers to remove from the watcher index per `catchUp` call, which takes a millisecond or
 * two.
 */
const DETACHED_PER_SLICE = 1000;

/** Error messages of etcd's mvcc package. Clients see them in cancel_reason. */
const EMPTY_RANGE = "mvcc: watcher range is empty";
const DUPLICATE_ID = "mvcc: duplicate watch ID provided on the WatchStream";

/**
 * The cancel reason for a watcher whose events of one revision exceed the memory limit.
 * DIVERGES: etcd builds the response even if it runs out of memory doing so (ADR 0063).
 */
function oversizedReason(revision: number, bytesMax: number): string {
  return `etcdserver: the events of revision ${revision} exceed the member's free memory (${bytesMax} bytes); read the keys again, and watch from there`;
}

/**
 * False for a progress notification that adds nothing. After an event of the same revision it would even do harm,
 * because Go clients before 3.5.8 would go back, and get that event again when they resume.
 */
function isNews(stream: WatchStream, { watchId, headerRevision }: WatchResponse): boolean {
  const point = stream.watchers.get(watchId)?.resumePoint;
  return point !== undefined && (point.nextRevision <= headerRevision || point.after === "creation");
}

/** Records what a response without events tells the client about where to resume. */
function recordControl(stream: WatchStream, { watchId, headerRevision, created, canceled }: WatchResponse): void {
  if (canceled || headerRevision === 0) return;
  if (watchId === INVALID_WATCH_ID && !created) {
    stream.progressCount++;
    stream.progressRevision = headerRevision;
    return;
  }
  const watcher = stream.watchers.get(watchId);
  if (created && watcher?.startRevision !== 0) watcher?.resumeAt(watcher.startRevision, "event");
  else watcher?.resumeAt(headerRevision + 1, created ? "creation" : "progress");
}

export interface WatchHubOptions {
  /** Size limit of one stream's queue. Defaults to {@link QUEUED_BYTES_MAX}. */
  readonly queuedBytesMax?: number;
  /**
   * Once all streams together have queued this many bytes, each is limited to a small share. Defaults to
   * {@link TOTAL_BYTES_MAX}.
   */
  readonly totalBytesMax?: number;
  /** Like `totalBytesMax`, for the number of queued events. Unlimited by default. */
  readonly totalEventsMax?: number;
  /**
   * Once a stream has this many messages queued, new revisions are merged into queued responses. Defaults to
   * {@link JOIN_FROM}.
   */
  readonly joinFrom?: number;
  /**
   * Approximate limit on notification work per turn, in "looks". One look matches one change against one stream's
   * watchers of one range. Defaults to {@link LOOKS_MAX}.
   */
  readonly looksMax?: number;
  /**
   * Memory limit for the encoded events of incomplete revisions. Unlimited by default. Watchers whose events exceed it
   * together are served one after another. A watcher whose own events exceed it is cancelled.
   */
  readonly revisionBytesMax?: () => number;
  /** Called for each watcher that is cancelled for exceeding `revisionBytesMax`. */
  readonly onOversized?: (reason: string) => void;
  /** Random seed for the interval tree, so that clients cannot unbalance it with chosen ranges (`interval-tree.ts`). */
  readonly secret?: number;
}

export class WatchHub {
  readonly #source: EventSource;
  readonly #streamOptions: QueueOptions;
  readonly #streams = new TransientSet<WatchStream>();
  readonly #synced: SyncedWatchers;
  readonly #unsynced: UnsyncedWatchers;
  #revision: number;
  /** Watchers of closed streams that are still in the index. */
  readonly #leaving: Watcher[] = [];
  #nextSerial = 0;
  #watcherCount = 0;
  #pendingEvents = 0;
  #eventsTotal = 0;

  constructor(source: EventSource, options?: WatchHubOptions) {
    this.#source = source;
    this.#streamOptions = {
      queuedBytesMax: options?.queuedBytesMax ?? QUEUED_BYTES_MAX,
      totalBytesMax: options?.totalBytesMax ?? TOTAL_BYTES_MAX,
      totalEventsMax: options?.totalEventsMax ?? Number.POSITIVE_INFINITY,
      joinFrom: options?.joinFrom ?? JOIN_FROM,
      total: { bytes: 0, events: 0 },
    };
    const revisionBytesMax = options?.revisionBytesMax ?? (() => Number.POSITIVE_INFINITY);
    this.#synced = new SyncedWatchers(source, (watcher) => this.#unsynced.addFormerlySynced(watcher), {
      secret: options?.secret,
      looksMax: options?.looksMax ?? LOOKS_MAX,
      revisionBytesMax,
    });
    this.#unsynced = new UnsyncedWatchers(source, {
      catchUpReady: (stream) => stream.signals.catchUpReady(),
      caughtUp: (watcher) => {
        this.#caughtUp(watcher);
        if (watcher.resumePoint.nextRevision <= source.compactRevision) this.#offerProgress(watcher);
      },
      historyGone: (watcher, compactRevision) => this.#endCompacted(watcher, compactRevision),
      revisionBytesMax,
      oversized: ({ stream, id, openLastRevision }, bytesMax) => {
        const reason = oversizedReason(openLastRevision, bytesMax);
        this.cancel(stream, id, reason);
        options?.onOversized?.(reason);
      },
    });
    this.#revision = source.revision;
  }

  /** Revision of the last transaction notified. */
  get revision(): number {
    return this.#revision;
  }
  /** The metric etcd_debugging_mvcc_watch_stream_total. */
  get streamCount(): number {
    return this.#streams.size;
  }
  /** etcd_debugging_mvcc_watcher_total: watches with an id, compacted ones included until they are cancelled. */
  get watcherCount(): number {
    return this.#watcherCount;
  }
  /** etcd_debugging_mvcc_slow_watcher_total: watchers that are not synced. */
  get slowWatcherCount(): number {
    return this.#unsynced.count;
  }
  /** etcd_debugging_mvcc_pending_events_total: events that are queued and not yet sent. */
  get pendingEvents(): number {
    return this.#pendingEvents;
  }
  /** Total bytes and events counted against the queue limits of all streams. */
  get queued(): { readonly bytes: number; readonly events: number } {
    return this.#streamOptions.total;
  }
  /** etcd_debugging_mvcc_events_total: events taken from the queues for sending. */
  get eventsTotal(): number {
    return this.#eventsTotal;
  }
  /** Whether {@link catchUp} should run again in this turn, to keep ahead of the writers. */
  get isOutpaced(): boolean {
    return this.#unsynced.isOutpaced;
  }
  /** Whether {@link catchUp} has something to do now. */
  get hasCatchUpWork(): boolean {
    return this.#unsynced.hasWork || this.#leaving.length > 0;
  }

  /** A progress counter. It increases while any unsynced watcher catches up, or its client reads responses. */
  get catchUpSteps(): number {
    return this.#unsynced.steps;
  }

  /**
   * Whether deleting the history below `revision` would cancel a watcher that the hub moved from synced to unsynced.
   */
  needsHistoryBelow(revision: number): boolean {
    return this.#unsynced.needsHistoryBelow(revision);
  }

  /** Changes {@link WatchHubOptions.totalBytesMax}. */
  limitQueues(totalBytesMax: number): void {
    this.#streamOptions.totalBytesMax = totalBytesMax;
  }

  openStream(signals: WatchSignals): WatchStream {
    const stream = new WatchStream(this.#nextSerial++, signals, this.#streamOptions);
    this.#streams.add(stream);
    return stream;
  }

  /**
   * Cancels all watches of a stream and drops its queue. {@link catchUp} removes the watchers from the index in slices,
   * and nothing is queued for them in the meantime.
   */
  closeStream(stream: WatchStream): void {
    if (stream.closed) return;
    for (const watcher of stream.watchers.values()) {
      if (watcher.state === WatcherState.Synced) {
        if (watcher.bundle !== undefined) watcher.bundle.leaving = true;
        this.#leaving.push(watcher);
      } else this.#detach(watcher);
    }
    for (let r = stream.shift(); r !== undefined; r = stream.shift()) this.#pendingEvents -= r.eventCount;
    this.#unsynced.forget(stream);
    this.#streams.delete(stream);
    stream.close();
    this.#detachSome();
    if (this.#leaving.length > 0) stream.signals.catchUpReady();
  }

  /**
   * Starts a watch and queues its "created" response. For an invalid request, queues a rejection and returns undefined.
   */
  create(stream: WatchStream, spec: WatchSpec): Watcher | undefined {
    if (spec.startRevision < 0) {
      this.refuse(stream, ETCD_ERRORS.Compacted.message);
      return undefined;
    }
    if (spec.end !== undefined && spec.key >= spec.end) {
      this.refuse(stream, EMPTY_RANGE);
      return undefined;
    }
    if (spec.watchId !== 0 && stream.watchers.has(spec.watchId)) {
      this.refuse(stream, DUPLICATE_ID);
      return undefined;
    }
    const id = spec.watchId === 0 ? stream.pickId() : spec.watchId;
    const next = this.#revision + 1;
    const watcher = new Watcher(stream, id, spec, spec.startRevision === 0 ? next : spec.startRevision);
    stream.watchers.set(id, watcher);
    this.#watcherCount++;
    stream.enqueueControl(controlResponse(id, this.#revision, { created: true }));
    if (watcher.minRevision >= next) this.#caughtUp(watcher);
    else this.#unsynced.add(watcher);
    watcher.shareKey();
    stream.watcherBytes += watcher.heldBytes;
    return watcher;
  }

  /** Queues the response that rejects a create request: created, canceled, watch_id -1. */
  refuse(stream: WatchStream, reason: string): void {
    stream.enqueueControl(controlResponse(INVALID_WATCH_ID, this.#revision, { created: true, canceled: true, reason }));
  }

  /**
   * Cancels a watch and queues the "canceled" response. Events that are already queued are still sent. An unknown ID is
   * ignored, as in etcd.
   */
  cancel(stream: WatchStream, watchId: number, reason?: string): void {
    const watcher = stream.watchers.get(watchId);
    if (watcher === undefined) return;
    this.#detach(watcher);
    stream.watchers.delete(watchId);
    stream.watcherBytes -= watcher.heldBytes;
    stream.enqueueControl(controlResponse(watchId, this.#revision, { canceled: true, reason }));
  }

  /**
   * Handles a progress request: queues one response for the whole stream, but only if the stream has watchers and all
   * are synced.
   */
  requestProgress(stream: WatchStream): void {
    if (stream.watchers.size === 0) return;
    // Check only the watchers that may lag. With 50,000 watches, checking all blocked the event loop for a millisecond
    // per request.
    for (const watcher of stream.notCurrent) {
      if (!this.#isCurrent(watcher)) return;
      stream.notCurrent.delete(watcher);
    }
    stream.enqueueControl(controlResponse(INVALID_WATCH_ID, this.#revision));
  }

  /**
   * Queues a periodic progress notification for each synced watcher that asked for them and received nothing since the
   * last tick. Skips a stream whose queue is full.
   */
  progressTick(stream: WatchStream): void {
    if (stream.full) return;
    for (const watcher of stream.watchers.values()) {
      if (!watcher.progressNotify) continue;
      if (watcher.progressDue && this.#isCurrent(watcher)) {
        stream.enqueueControl(controlResponse(watcher.id, this.#revision));
      }
      watcher.progressDue = true;
    }
  }

  /**
   * Called before a compaction. Tells the current revision to the watchers that asked for progress, so that they can
   * resume later. One that is still catching up is told when it is done.
   * DIVERGES: etcd tells them only periodically, so a quiet watch that is resumed in between is cancelled (ADR 0069).
   */
  announceProgress(): void {
    for (const stream of this.#streams) this.#offerProgressOn(stream);
  }

  #offerProgressOn(stream: WatchStream): void {
    // A client that reads nothing must not collect notifications without limit.
    stream.owesProgress = stream.full;
    if (!stream.owesProgress) for (const watcher of stream.watchers.values()) this.#offerProgress(watcher);
  }

  #offerProgress(watcher: Watcher): void {
    if (watcher.progressNotify) this.#tellProgress(watcher);
  }

  #tellProgress(watcher: Watcher): void {
    if (!this.#isCurrent(watcher)) return;
    const response = controlResponse(watcher.id, this.#revision);
    response.isDroppable = true;
    watcher.stream.enqueueControl(response);
  }

  /**
   * Prepares a stream for being closed by the server. Queues a notification for each watcher that asked for progress,
   * then a marker response, which is returned and must not be sent. The caller closes the stream on reaching it.
   */
  interrupt(stream: WatchStream): WatchResponse {
    for (const watcher of stream.watchers.values()) this.#offerProgress(watcher);
    const marker = controlResponse(INVALID_WATCH_ID, 0);
    stream.enqueueControl(marker);
    return marker;
  }

  /**
   * For a stream that cannot stay. Tells their progress to the watchers that did not ask for it, but would otherwise be
   * cancelled or get a surplus event when they resume. An empty response is the smaller harm.
   */
  protectResumption(stream: WatchStream, early: EarlyResumption): void {
    for (const watcher of harmedByResuming(this.#source, stream, early))
      if (!watcher.progressNotify) this.#tellProgress(watcher);
  }

  /** True if the stream could end after the responses taken so far, and no watch would repeat an event or fail. */
  resumesUnnoticed(stream: WatchStream, early: EarlyResumption): boolean {
    return harmedByResuming(this.#source, stream, early).next().done === true;
  }

  /**
   * Returns the next response to send on a stream, or undefined if the queue is empty. The response is valid until the
   * next call.
   */
  take(stream: WatchStream): WatchResponse | undefined {
    if (stream.owesProgress && stream.hasSpace) this.#offerProgressOn(stream);
    let response = stream.shift();
    while (response?.isDroppable === true && !isNews(stream, response)) {
      this.#unsynced.onResponseTaken(stream);
      response = stream.shift();
    }
    if (response === undefined) return undefined;
    const { watcher, eventCount } = response;
    if (watcher !== undefined) {
      watcher.progressDue = false;
      this.#pendingEvents -= eventCount;
      this.#eventsTotal += eventCount;
      watcher.resumeAt((response.lastEventRevision || response.headerRevision) + 1, "event");
    } else recordControl(stream, response);
    this.#unsynced.onResponseTaken(stream);
    return response;
  }

  /**
   * Encodes consecutive changes of the next {@link notify} call in advance, for their current watchers. Used when there
   * are so many changes that encoding them in `notify` would block the event loop.
   */
  prepare(events: Sequence<WatchEvent>): void {
    this.#synced.prepare(events);
  }

  /** Delivers the changes of the write transaction at `revision`. `events` is ordered by sub revision. */
  notify(events: Sequence<WatchEvent>, revision: number): void {
    assert(revision > this.#revision, "watch hub notified out of order");
    this.#revision = revision;
    this.#pendingEvents += this.#synced.notify(events, revision);
    this.#unsynced.historyGrew(events.length);
  }

  /**
   * Runs one catch-up slice, which scans about `changesMax` stored changes. Returns true if more work is ready. After
   * false, `catchUpReady` signals the next work.
   */
  catchUp(changesMax?: number): boolean {
    this.#detachSome();
    this.#pendingEvents += this.#unsynced.catchUp(this.#revision, changesMax);
    return this.hasCatchUpWork;
  }

  /**
   * Removes the most recently closed watchers first, so that a stream with few watches does not wait for one with many.
   */
  #detachSome(): void {
    for (let n = 0; n < DETACHED_PER_SLICE && this.#leaving.length > 0; n++) this.#detach(this.#leaving.pop()!);
  }

  #caughtUp(watcher: Watcher): void {
    watcher.state = WatcherState.Synced;
    if (this.#isCurrent(watcher)) watcher.stream.notCurrent.delete(watcher);
    else watcher.stream.notCurrent.add(watcher);
    watcher.minRevision = Math.max(watcher.minRevision, this.#revision + 1);
    this.#synced.add(watcher, this.#revision + 1);
  }

  /**
   * Called after a snapshot has replaced the store behind the event source. Synced watchers have all changes up to the
   * old revision, and catch up on the rest from the new history. Watchers that start at a future revision stay synced.
   */
  restore(): void {
    const seen = this.#revision;
    this.#revision = this.#source.revision;
    this.#unsynced.restart();
    for (const stream of this.#streams) {
      for (const watcher of stream.watchers.values()) {
        if (watcher.state !== WatcherState.Synced) continue;
        watcher.minRevision = Math.max(watcher.minRevision, seen + 1);
        if (watcher.minRevision > this.#revision) continue;
        this.#synced.remove(watcher);
        this.#unsynced.add(watcher);
      }
    }
    // The snapshot may include a compaction.
    this.announceProgress();
  }

  #isCurrent(watcher: Watcher): boolean {
    return watcher.state === WatcherState.Synced && watcher.startRevision <= this.#revision;
  }

  #endCompacted(watcher: Watcher, compactRevision: number): void {
    watcher.state = WatcherState.Compacted;
    watcher.stream.enqueueControl(controlResponse(watcher.id, 0, { canceled: true, compactRevision }));
  }

  /** Removes a watcher from its index or catch-up batch. Its ID stays registered in the stream. */
  #detach(watcher: Watcher): void {
    const { state } = watcher;
    watcher.state = WatcherState.Gone;
    watcher.stream.notCurrent.delete(watcher);
    this.#watcherCount--;
    switch (state) {
      case WatcherState.Synced:
        this.#synced.remove(watcher);
        return;
      case WatcherState.Waiting:
      case WatcherState.CatchingUp:
        this.#unsynced.remove(watcher);
        return;
      case WatcherState.Compacted:
      case WatcherState.Gone:
        return;
      default:
        unreachable(state);
    }
  }
}
