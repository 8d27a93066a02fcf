/**
 * The watch hub: gives every change of the key space to the streams that watch it. Keeps the behaviour of etcd
 * server/storage/mvcc/watchable_store.go and watcher_group.go.
 *
 * Invariants:
 * - A watcher sees each change of its range from its start revision on exactly once, in order, and all changes of one
 *   revision in one response (fragments aside). A response holds one revision while its stream keeps up, and several
 *   when it is behind: as etcd, whose streams hold 128 responses before their watchers have to catch up.
 * - A synced watcher has every change up to the hub's revision in its stream's queue. So a progress response, queued
 *   behind them, is never ahead of an event.
 * - `notify` never waits and keeps nothing for a stream at its bound: its watchers are put aside and read the history
 *   later, in slices (`catchUp`), up to 512 of them with one scan. So do the watchers of ranges for which a write has
 *   too many changes (`synced-watchers.ts`).
 *
 * Single-threaded use: `notify` is called once per write transaction, in revision order, before control returns to the
 * event loop.
 */

import { assert, unreachable } from "../../base/assert.ts";
import type { Sequence } from "../../base/collections/sequence.ts";
import { TransientSet } from "../../base/collections/transient-set.ts";
import { ETCD_ERRORS } from "../../base/errors/etcd-error.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import type { EventSource } from "./event-source.ts";
import { SyncedWatchers } from "./synced-watchers.ts";
import { UnsyncedWatchers } from "./unsynced-watchers.ts";
import { controlResponse, INVALID_WATCH_ID, type WatchResponse } from "./watch-response.ts";
import { type WatchSignals, WatchStream, type WatchStreamOptions } from "./watch-stream.ts";
import { Watcher, WatcherState, type WatchSpec } from "./watcher.ts";

/** Default bound of a stream's queue. */
const QUEUED_BYTES_MAX: number = 8 * 1024 * 1024;

/** Default bound of all queues together. */
const TOTAL_BYTES_MAX: number = 256 * 1024 * 1024;

/** Default of {@link WatchHubOptions.joinFrom}: etcd's chanBufLen, what a stream holds there with one revision each. */
const JOIN_FROM = 128;

/** Default of {@link WatchHubOptions.looksMax}: enough for 128 puts to almost 2000 streams. */
export const LOOKS_MAX = 250_000;

/** Watchers of a closed stream that leave the index in one turn: a millisecond or two. */
const DETACHED_PER_SLICE = 1000;

/** Texts of etcd's mvcc package; clients see them in cancel_reason. */
const EMPTY_RANGE = "mvcc: watcher range is empty";
const DUPLICATE_ID = "mvcc: duplicate watch ID provided on the WatchStream";

/** DIVERGES: etcd builds the response, also where that gets it killed (ADR 0063). */
function oversizedReason(revision: number, bytesMax: number): string {
  return `etcdserver: the events of revision ${revision} exceed the member's free memory (${bytesMax} bytes); read the keys again, and watch from there`;
}

export interface WatchHubOptions {
  /** Bound in bytes of what is queued for one stream; default {@link QUEUED_BYTES_MAX}. */
  readonly queuedBytesMax?: number;
  /** Bytes queued for all streams from which on each takes little more; default {@link TOTAL_BYTES_MAX}. */
  readonly totalBytesMax?: number;
  /** The same for the number of events; no bound by default. */
  readonly totalEventsMax?: number;
  /** Messages that a stream has waiting from which on further revisions join them; default {@link JOIN_FROM}. */
  readonly joinFrom?: number;
  /**
   * Pairs of a change and a stream's watchers of a range around it that one turn looks at, about; default
   * {@link LOOKS_MAX}.
   */
  readonly looksMax?: number;
  /**
   * The memory for the encoded events of revisions that are not complete yet; no bound by default. Watchers whose
   * events exceed it together get them one after another. A watcher whose own events exceed it is cancelled.
   */
  readonly revisionBytesMax?: () => number;
  /** Told of each watcher that is cancelled for that reason. */
  readonly onOversized?: (reason: string) => void;
  /** A random integer: clients choose what they watch, and how many ranges (see `interval-tree.ts`). */
  readonly secret?: number;
}

export class WatchHub {
  readonly #source: EventSource;
  readonly #streamOptions: WatchStreamOptions;
  readonly #streams: TransientSet<WatchStream>;
  readonly #synced: SyncedWatchers;
  readonly #unsynced: UnsyncedWatchers;
  #revision: number;
  /** Watchers of closed streams that are still in the index. */
  readonly #leaving: Watcher[];
  #nextSerial: number;
  #watcherCount: number;
  #pendingEvents: number;
  #eventsTotal: number;

  constructor(source: EventSource, options?: WatchHubOptions) {
    this.#source = source;
    this.#streamOptions = {
      queuedBytesMax: options?.queuedBytesMax ?? QUEUED_BYTES_MAX,
      totalBytesMax: options?.totalBytesMax ?? TOTAL_BYTES_MAX,
      totalEventsMax: options?.totalEventsMax ?? Number.POSITIVE_INFINITY,
      joinFrom: options?.joinFrom ?? JOIN_FROM,
      total: { bytes: 0, events: 0 },
    };
    this.#streams = new TransientSet();
    const revisionBytesMax = options?.revisionBytesMax ?? (() => Number.POSITIVE_INFINITY);
    this.#synced = new SyncedWatchers(source, (watcher) => this.#unsynced.setBack(watcher), {
      secret: options?.secret,
      looksMax: options?.looksMax ?? LOOKS_MAX,
      revisionBytesMax,
    });
    this.#unsynced = new UnsyncedWatchers(source, {
      catchUpReady: (stream) => stream.signals.catchUpReady(),
      caughtUp: (watcher) => this.#caughtUp(watcher),
      historyGone: (watcher, compactRevision) => this.#endCompacted(watcher, compactRevision),
      revisionBytesMax,
      oversized: ({ stream, id, openLastRevision }, bytesMax) => {
        const reason = oversizedReason(openLastRevision, bytesMax);
        this.cancel(stream, id, reason);
        options?.onOversized?.(reason);
      },
    });
    this.#revision = source.revision;
    this.#leaving = [];
    this.#nextSerial = 0;
    this.#watcherCount = 0;
    this.#pendingEvents = 0;
    this.#eventsTotal = 0;
  }

  /** Revision of the last transaction notified. */
  get revision(): number {
    return this.#revision;
  }
  /** etcd_debugging_mvcc_watch_stream_total. */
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
  /** etcd_debugging_mvcc_pending_events_total: events queued and not taken. */
  get pendingEvents(): number {
    return this.#pendingEvents;
  }
  /** What the queues of all streams are charged for. */
  get queued(): { readonly bytes: number; readonly events: number } {
    return this.#streamOptions.total;
  }
  /** etcd_debugging_mvcc_events_total: events taken. */
  get eventsTotal(): number {
    return this.#eventsTotal;
  }
  /** Whether {@link catchUp} is to be called again in this turn, to gain on the writers. */
  get isOutpaced(): boolean {
    return this.#unsynced.isOutpaced;
  }
  /** Whether {@link catchUp} has something to do now. */
  get hasCatchUpWork(): boolean {
    return this.#unsynced.hasWork || this.#leaving.length > 0;
  }

  /** Grows while any watcher catches up, or its client reads. */
  get catchUpSteps(): number {
    return this.#unsynced.steps;
  }

  /** Whether deleting the history below a revision would cancel a watcher that the hub itself made catch up. */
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
   * Ends all watches of a stream and drops its queue. Its watchers leave the index in slices, as part of
   * {@link catchUp}; nothing is queued for them meanwhile.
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

  /** Starts a watch and queues its "created" reply, or queues a refusal and returns undefined. */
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

  /** Queues the reply to a create that is not allowed: created, canceled, watch_id -1. */
  refuse(stream: WatchStream, reason: string): void {
    stream.enqueueControl(controlResponse(INVALID_WATCH_ID, this.#revision, { created: true, canceled: true, reason }));
  }

  /**
   * Ends a watch and queues the "canceled" reply; an unknown id is ignored, as in etcd. Events queued before it are
   * still sent.
   */
  cancel(stream: WatchStream, watchId: number, reason?: string): void {
    const watcher = stream.watchers.get(watchId);
    if (watcher === undefined) return;
    this.#detach(watcher);
    stream.watchers.delete(watchId);
    stream.watcherBytes -= watcher.heldBytes;
    stream.enqueueControl(controlResponse(watchId, this.#revision, { canceled: true, reason }));
  }

  /** Manual progress: one reply for the whole stream, and only if every watcher of it is synced (and there is one). */
  requestProgress(stream: WatchStream): void {
    if (stream.watchers.size === 0) return;
    // Not all watches: with 50,000 of them, requests that came together held the loop for a millisecond each.
    for (const watcher of stream.notCurrent) {
      if (!this.#isCurrent(watcher)) return;
      stream.notCurrent.delete(watcher);
    }
    stream.enqueueControl(controlResponse(INVALID_WATCH_ID, this.#revision));
  }

  /**
   * Periodic progress: tells each synced watcher that asked for it and was sent nothing since the last tick. Not who
   * does not read.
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
   * Queues progress for each synced watcher, and then the returned marker, at which the owner ends the stream. A client
   * thus resumes from here, and not from its last event, which may be compacted.
   */
  interrupt(stream: WatchStream): WatchResponse {
    for (const watcher of stream.watchers.values())
      if (this.#isCurrent(watcher)) stream.enqueueControl(controlResponse(watcher.id, this.#revision));
    const marker = controlResponse(INVALID_WATCH_ID, this.#revision);
    stream.enqueueControl(marker);
    return marker;
  }

  /** Next response to send on a stream, valid until the next call; undefined when there is none for now. */
  take(stream: WatchStream): WatchResponse | undefined {
    const response = stream.shift();
    if (response === undefined) return undefined;
    const { watcher, eventCount } = response;
    if (watcher !== undefined) {
      watcher.progressDue = false;
      this.#pendingEvents -= eventCount;
      this.#eventsTotal += eventCount;
    }
    this.#unsynced.shrunk(stream);
    return response;
  }

  /**
   * Encodes changes that will be among those of the next {@link notify}, for their present watchers. They are
   * consecutive, and so many that encoding them in `notify` would block the event loop.
   */
  prepare(events: Sequence<WatchEvent>): void {
    this.#synced.prepare(events);
  }

  /** The changes of one write transaction, in order of sub revision; `revision` is theirs. */
  notify(events: Sequence<WatchEvent>, revision: number): void {
    assert(revision > this.#revision, "watch hub notified out of order");
    this.#revision = revision;
    this.#pendingEvents += this.#synced.notify(events, revision);
    this.#unsynced.historyGrew(events.length);
  }

  /**
   * One slice of catching up: about `changesMax` stored changes looked at. Returns whether there is more to do now;
   * when not, `catchUpReady` announces the next work.
   */
  catchUp(changesMax?: number): boolean {
    this.#detachSome();
    this.#pendingEvents += this.#unsynced.catchUp(this.#revision, changesMax);
    return this.hasCatchUpWork;
  }

  /** The newest first, so that a stream of few watches does not wait for one of many. */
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
   * The store was replaced by a snapshot: the source already shows the new one. Every watcher has what was before the
   * old revision, and reads the rest from the new history; watchers of a revision that is still to come stay synced.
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
  }

  #isCurrent(watcher: Watcher): boolean {
    return watcher.state === WatcherState.Synced && watcher.startRevision <= this.#revision;
  }

  #endCompacted(watcher: Watcher, compactRevision: number): void {
    watcher.state = WatcherState.Compacted;
    watcher.stream.enqueueControl(controlResponse(watcher.id, 0, { canceled: true, compactRevision }));
  }

  /** Removes a watcher from the index or the batch that it is in. Its id stays in the stream. */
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
