/**
 * Watchers that lag behind the current revision (etcd's `unsynced`). They wait until their stream's queue has space,
 * and then read the history in slices, in batches of up to 512 watchers that share one scan (`catch-up-batch.ts`). A
 * watcher returns to the owner (`watch-hub.ts`) when it has caught up or its history was compacted.
 *
 * Watchers fall into distance classes by their lag: up to 64 revisions, 256, 1024, and so on. Each class runs one scan
 * at a time. So a watch that starts right after a list request does not wait for watchers that are far behind, and
 * clients that reconnect one by one from about the same revision share the next scan.
 */
import { BATCH_WATCHERS_MAX, CatchUpBatch } from "./catch-up-batch.ts";
import type { EventSource } from "./event-source.ts";
import { type Watcher, WatcherState, type WatchStream } from "./watcher.ts";

/**
 * Number of changes that one catch-up slice scans, in a millisecond or two. It also keeps a response well below etcd's
 * limit of 1000 revisions.
 */
const SLICE_CHANGES_MAX = 500;
/** A batch must scan this many changes for each newly written one, or it would never reach the current revision. */
const SCANNED_PER_CHANGE = 2;
/**
 * Caps the backlog of scan work. While there is a backlog, extra slices run in each turn, and one deletion of a million
 * keys must not cause that for long.
 */
const SCAN_BACKLOG_MAX = 100 * SLICE_CHANGES_MAX;
const NEAREST_CLASS_REVISIONS = 64;
const CLASS_FACTOR = 4;
/**
 * All waiting watchers are reclassified after this many slices. Their distance class changes as the history grows, so
 * they do not wait forever for their old class's scan if it cannot keep up with the writers.
 */
const SLICES_PER_SEARCH = 16;

/**
 * Returns the watcher's distance class, as the largest lag in that class in revisions. Watchers that left a batch
 * because of a full queue get a separate, negative class. Otherwise they would wait for a whole scan each time.
 */
function classOf(watcher: Watcher, revision: number): number {
  let bound = NEAREST_CLASS_REVISIONS;
  while (bound < revision - watcher.minRevision) bound *= CLASS_FACTOR;
  return watcher.interrupted ? -bound : bound;
}

function sharesEvents(a: Watcher, b: Watcher): boolean {
  const isSameRange = a.key === b.key && a.end === b.end;
  return a.batch === b.batch && isSameRange && a.prevKv === b.prevKv && a.open!.eventsBytes === b.open!.eventsBytes;
}

export interface UnsyncedWatchersOwner {
  /**
   * Called when catch-up work appears after an idle period: the owner must call `catchUp`. `stream` is one of the
   * streams that have work.
   */
  catchUpReady(stream: WatchStream): void;
  /** The watcher has received every change up to the current revision. */
  caughtUp(watcher: Watcher): void;
  /** Changes that the watcher still needs were compacted. */
  historyGone(watcher: Watcher, compactRevision: number): void;
  /** The memory limit for the encoded events of one revision. See `WatchHubOptions.revisionBytesMax`. */
  revisionBytesMax(): number;
  /** The watcher's events of a single revision exceed `revisionBytesMax`. The owner must remove the watcher. */
  oversized(watcher: Watcher, bytesMax: number): void;
}

export class UnsyncedWatchers {
  /** Number of unsynced watchers. */
  count = 0;
  /** A progress counter: slices run, plus responses sent on streams that have waiting watchers. */
  steps = 0;
  readonly #source: EventSource;
  readonly #owner: UnsyncedWatchersOwner;
  /**
   * Watchers that were synced and then fell behind. A compaction cancels them only when it starts deleting changes that
   * they need.
   */
  readonly #formerlySynced = new Set<Watcher>();
  /** The "eligible" streams: those that have waiting watchers and free space in their queue. */
  readonly #eligible = new Set<WatchStream>();
  /** The streams that became eligible, or gained a waiting watcher, since the last slice. */
  readonly #newlyEligible = new Set<WatchStream>();
  /** Running batches, keyed by the distance class in which they started. The first entry runs the next slice. */
  readonly #batches = new Map<number, CatchUpBatch>();
  /** Distance classes in which a watcher is waiting for the running batch to finish. */
  readonly #awaited = new Set<number>();
  /** Slices left until all eligible streams are searched for new batches. */
  #slicesLeft = 0;
  #signaled = false;
  #scanBacklog = 0;

  constructor(source: EventSource, owner: UnsyncedWatchersOwner) {
    this.#source = source;
    this.#owner = owner;
  }

  /** Whether {@link catchUp} has something to do now. */
  get hasWork(): boolean {
    return this.#batches.size > 0 || this.#eligible.size > 0;
  }

  /** True if new changes arrive faster than the slices scan them. */
  get isOutpaced(): boolean {
    return this.#scanBacklog > 0;
  }

  /** Records that `changes` new changes were written, which adds to the scan backlog. */
  historyGrew(changes: number): void {
    if (!this.hasWork) return;
    const looks = changes * SCANNED_PER_CHANGE * Math.max(1, this.#batches.size);
    this.#scanBacklog = Math.min(SCAN_BACKLOG_MAX, this.#scanBacklog + looks);
  }

  /** Adds a watcher that has received every change below its `minRevision`. */
  add(watcher: Watcher): void {
    this.count++;
    watcher.interrupted = false;
    watcher.stream.notCurrent.add(watcher);
    this.#wait(watcher);
  }

  /** Like {@link add}, for a synced watcher that fell behind because a change could not be queued for it. */
  addFormerlySynced(watcher: Watcher): void {
    this.#formerlySynced.add(watcher);
    this.add(watcher);
  }

  /** Whether a formerly synced watcher still needs stored changes below this revision. */
  needsHistoryBelow(revision: number): boolean {
    const { retainedRevision } = this.#source;
    for (const { minRevision } of this.#formerlySynced)
      if (minRevision < revision && minRevision >= retainedRevision) return true;
    return false;
  }

  #leave(watcher: Watcher): void {
    this.count--;
    this.#formerlySynced.delete(watcher);
  }

  remove(watcher: Watcher): void {
    this.#leave(watcher);
    const { batch, stream } = watcher;
    if (batch !== undefined) batch.remove(watcher);
    else {
      stream.waiting.delete(watcher);
      if (stream.waiting.size === 0) this.forget(stream);
    }
  }

  /** Called after a response was taken from the stream's queue, which may have freed enough space to catch up. */
  onResponseTaken(stream: WatchStream): void {
    if (stream.waiting.size === 0) return;
    this.steps++;
    if (stream.hasSpace && !this.#eligible.has(stream)) this.#markEligible(stream);
  }

  forget(stream: WatchStream): void {
    this.#eligible.delete(stream);
    this.#newlyEligible.delete(stream);
  }

  #wait(watcher: Watcher): void {
    const { stream } = watcher;
    watcher.state = WatcherState.Waiting;
    stream.waiting.add(watcher);
    if (stream.hasSpace) this.#markEligible(stream);
  }

  #markEligible(stream: WatchStream): void {
    this.#eligible.add(stream);
    this.#newlyEligible.add(stream);
    if (this.#signaled) return;
    this.#signaled = true;
    this.#owner.catchUpReady(stream);
  }

  /**
   * Runs one slice, which scans about `changesMax` stored changes up to `revision`. Returns the number of events
   * queued.
   */
  catchUp(revision: number, changesMax: number = SLICE_CHANGES_MAX): number {
    const searchesAll = this.#slicesLeft-- === 0;
    if (searchesAll) this.#slicesLeft = SLICES_PER_SEARCH;
    this.#formBatches([...(searchesAll ? this.#eligible : this.#newlyEligible)], revision);
    let queued = 0;
    const [next] = this.#batches;
    if (next !== undefined) {
      const [distanceClass, batch] = next;
      queued = this.#runSlice(batch, revision, changesMax);
      this.#batches.delete(distanceClass);
      if (batch.members.size > 0) this.#batches.set(distanceClass, batch);
      else if (this.#awaited.delete(distanceClass)) this.#slicesLeft = 0;
      if (batch.gatheredBytes > 0) this.#limitGathered();
    }
    this.#signaled = this.hasWork;
    this.#scanBacklog = this.hasWork ? Math.max(0, this.#scanBacklog - changesMax) : 0;
    return queued;
  }

  /**
   * Limits the memory for partly scanned revisions, which must be buffered because a revision is sent whole. Over the
   * limit, only the watcher with the most bytes continues, along with watchers that share its events. The others
   * restart later. So one watcher always either finishes the revision or is cancelled at the limit.
   */
  #limitGathered(): void {
    const batches = [...this.#batches.values()];
    const bytesMax = this.#owner.revisionBytesMax();
    if (batches.reduce((sum, batch) => sum + batch.gatheredBytes, 0) <= bytesMax) return;
    const gathering = (): Watcher[] => batches.flatMap((batch) => batch.gathering);
    const bytesOf = (watcher: Watcher): number => watcher.open!.eventsBytes;
    for (const watcher of gathering()) if (bytesOf(watcher) > bytesMax) this.#owner.oversized(watcher, bytesMax);
    const [largest, ...others] = gathering().sort((a, b) => bytesOf(b) - bytesOf(a));
    for (const watcher of others) {
      if (sharesEvents(watcher, largest!)) continue;
      watcher.batch!.remove(watcher);
      this.#wait(watcher);
    }
    for (const batch of batches) batch.gatheredBytes = batch === largest?.batch ? bytesOf(largest) : 0;
  }

  #runSlice(batch: CatchUpBatch, revision: number, changesMax: number): number {
    this.steps++;
    const { compactRevision, retainedRevision } = this.#source;
    for (const watcher of batch.membersBelow(compactRevision)) {
      if (this.#formerlySynced.has(watcher) && watcher.minRevision >= retainedRevision) continue;
      batch.remove(watcher);
      this.#leave(watcher);
      this.#owner.historyGone(watcher, compactRevision);
    }
    if (batch.members.size === 0) return 0;
    const hasFormerlySynced =
      retainedRevision < compactRevision && [...batch.members].some((w) => this.#formerlySynced.has(w));
    for (const watcher of batch.slice(revision, hasFormerlySynced ? retainedRevision : compactRevision, changesMax)) {
      watcher.interrupted = true;
      this.#wait(watcher);
    }
    if (batch.position.revision > revision) {
      for (const watcher of batch.members) {
        batch.remove(watcher);
        this.#leave(watcher);
        this.#owner.caughtUp(watcher);
      }
    }
    return batch.queuedEvents;
  }

  /** Forms a batch of up to 512 waiting watchers for each distance class that has none. */
  #formBatches(streams: readonly WatchStream[], revision: number): void {
    this.#newlyEligible.clear();
    const chosen = new Map<number, Watcher[]>();
    for (const stream of streams) {
      // A stream that has filled up in the meantime is dropped here. `onResponseTaken` makes it eligible again.
      const { waiting, hasSpace } = stream;
      const before = waiting.size;
      if (hasSpace) this.#choose(waiting, revision, chosen);
      const stays = hasSpace && waiting.size > 0;
      // For fairness, a stream that was just served moves to the end of the set.
      if (!stays || waiting.size < before) this.#eligible.delete(stream);
      if (stays) this.#eligible.add(stream);
    }
    for (const [distanceClass, watchers] of chosen)
      this.#batches.set(distanceClass, new CatchUpBatch(this.#source, watchers));
  }

  #choose(waiting: Set<Watcher>, revision: number, chosen: Map<number, Watcher[]>): void {
    let refusedClass = 0;
    for (const watcher of waiting) {
      const distanceClass = classOf(watcher, revision);
      if (distanceClass === refusedClass) continue;
      const watchers = chosen.get(distanceClass) ?? [];
      if (this.#batches.has(distanceClass) || watchers.length === BATCH_WATCHERS_MAX) {
        this.#awaited.add(distanceClass);
        refusedClass = distanceClass;
        continue;
      }
      watchers.push(watcher);
      chosen.set(distanceClass, watchers);
      waiting.delete(watcher);
    }
  }

  /**
   * Dissolves all batches after a snapshot has replaced the history, because their scan positions are no longer valid.
   */
  restart(): void {
    for (const batch of this.#batches.values()) {
      for (const watcher of batch.members) {
        batch.remove(watcher);
        this.#wait(watcher);
      }
    }
    this.#batches.clear();
    // Treat no watcher as formerly synced: the new store may be in the middle of a compaction, with some changes
    // already deleted.
    this.#formerlySynced.clear();
    this.#slicesLeft = 0;
  }
}
