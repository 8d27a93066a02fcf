/**
 * Watchers that are behind the present (etcd's `unsynced`). They wait until their stream has room, and then read the
 * history in slices, up to 512 of them with one scan (`catch-up-batch.ts`). One that reaches the present, or whose
 * history was compacted, is handed back.
 *
 * There is one scan at a time for each class of distances from the present: up to 64 revisions, 256, 1024, and so on.
 * So a watch that follows a list does not wait for those from the far past, and clients that come back one after
 * another from about the same revision gather for the next scan.
 */
import { BATCH_WATCHERS_MAX, CatchUpBatch } from "./catch-up-batch.ts";
import type { EventSource } from "./event-source.ts";
import type { WatchStream } from "./watch-stream.ts";
import { type Watcher, WatcherState } from "./watcher.ts";

/**
 * Changes that one slice of catching up looks at: a millisecond or two. Keeps a response well below etcd's 1000
 * revisions too.
 */
const SLICE_CHANGES_MAX = 500;
/** For each new change a batch is to look at so many, or it would never reach the present. */
const LOOKS_PER_CHANGE = 2;
/** One deletion of a million keys is no reason to hurry for long. */
const OWED_LOOKS_MAX = 100 * SLICE_CHANGES_MAX;
const NEAREST_CLASS_REVISIONS = 64;
const CLASS_FACTOR = 4;
/**
 * Those who wait move into other classes as the history grows: a scan that writers outpace does not hold them for ever.
 */
const SLICES_PER_SEARCH = 16;

/**
 * The largest distance in its class, in revisions. Negative for interrupted watchers, which would else wait for a whole
 * scan of others after each full queue.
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
   * There is something to catch up with, where there was nothing before: `catchUp` is to be called. Names one of the
   * streams.
   */
  catchUpReady(stream: WatchStream): void;
  /** The watcher has every change up to the present. */
  caughtUp(watcher: Watcher): void;
  /** Changes that the watcher still needs were compacted. */
  historyGone(watcher: Watcher, compactRevision: number): void;
  /** See `WatchHubOptions.revisionBytesMax`. */
  revisionBytesMax(): number;
  /** The events that it has gathered of one revision exceed that. It is to be removed. */
  oversized(watcher: Watcher, bytesMax: number): void;
}

export class UnsyncedWatchers {
  /** Watchers that are behind. */
  count: number;
  /** Slices so far, and responses that left streams whose watchers wait. */
  steps: number;
  readonly #source: EventSource;
  readonly #owner: UnsyncedWatchersOwner;
  /** Those that were synced before. A compaction cancels them only once it deletes what they need. */
  readonly #setBack: Set<Watcher>;
  /** Streams with waiting watchers and room for what they will read. */
  readonly #eligible: Set<WatchStream>;
  /** Those of them that have come since the last slice, or have a new watcher. */
  readonly #offered: Set<WatchStream>;
  /** By the class in which they began. The first has the next slice. */
  readonly #batches: Map<number, CatchUpBatch>;
  /** Classes for whose batch to end somebody waits. */
  readonly #awaited: Set<number>;
  /** Until all eligible streams are searched for new batches. */
  #slicesLeft: number;
  #signaled: boolean;
  #owedLooks: number;

  constructor(source: EventSource, owner: UnsyncedWatchersOwner) {
    this.count = 0;
    this.steps = 0;
    this.#source = source;
    this.#owner = owner;
    this.#setBack = new Set();
    this.#eligible = new Set();
    this.#offered = new Set();
    this.#batches = new Map();
    this.#awaited = new Set();
    this.#slicesLeft = 0;
    this.#signaled = false;
    this.#owedLooks = 0;
  }

  /** Whether {@link catchUp} has something to do now. */
  get hasWork(): boolean {
    return this.#batches.size > 0 || this.#eligible.size > 0;
  }

  /** Changes come faster than the slices so far make up for. */
  get isOutpaced(): boolean {
    return this.#owedLooks > 0;
  }

  /** The history has grown by so many changes. */
  historyGrew(changes: number): void {
    if (!this.hasWork) return;
    const looks = changes * LOOKS_PER_CHANGE * Math.max(1, this.#batches.size);
    this.#owedLooks = Math.min(OWED_LOOKS_MAX, this.#owedLooks + looks);
  }

  /** Takes in a watcher that has every change below its `minRevision`. */
  add(watcher: Watcher): void {
    this.count++;
    watcher.interrupted = false;
    watcher.stream.notCurrent.add(watcher);
    this.#wait(watcher);
  }

  /** The same for a synced watcher for which a change could not be queued. */
  setBack(watcher: Watcher): void {
    this.#setBack.add(watcher);
    this.add(watcher);
  }

  /** Whether a watcher that was set back needs stored changes below this revision. */
  needsHistoryBelow(revision: number): boolean {
    const { retainedRevision } = this.#source;
    for (const { minRevision } of this.#setBack)
      if (minRevision < revision && minRevision >= retainedRevision) return true;
    return false;
  }

  #leave(watcher: Watcher): void {
    this.count--;
    this.#setBack.delete(watcher);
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

  /** The stream has sent something. */
  shrunk(stream: WatchStream): void {
    if (stream.waiting.size === 0) return;
    this.steps++;
    if (stream.hasRoom && !this.#eligible.has(stream)) this.#offer(stream);
  }

  forget(stream: WatchStream): void {
    this.#eligible.delete(stream);
    this.#offered.delete(stream);
  }

  #wait(watcher: Watcher): void {
    const { stream } = watcher;
    watcher.state = WatcherState.Waiting;
    stream.waiting.add(watcher);
    if (stream.hasRoom) this.#offer(stream);
  }

  #offer(stream: WatchStream): void {
    this.#eligible.add(stream);
    this.#offered.add(stream);
    if (this.#signaled) return;
    this.#signaled = true;
    this.#owner.catchUpReady(stream);
  }

  /** One slice, about `changesMax` stored changes looked at, up to a revision. Returns how many events it queued. */
  catchUp(revision: number, changesMax: number = SLICE_CHANGES_MAX): number {
    const searchesAll = this.#slicesLeft-- === 0;
    if (searchesAll) this.#slicesLeft = SLICES_PER_SEARCH;
    this.#formBatches([...(searchesAll ? this.#eligible : this.#offered)], revision);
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
    this.#owedLooks = this.hasWork ? Math.max(0, this.#owedLooks - changesMax) : 0;
    return queued;
  }

  /**
   * A revision is sent whole, so it is held whole. When the batches hold too much, the watcher that has most goes on,
   * with those that share its bytes, and the others begin again. So one of them always reaches the end, or the limit.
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
      if (this.#setBack.has(watcher) && watcher.minRevision >= retainedRevision) continue;
      batch.remove(watcher);
      this.#leave(watcher);
      this.#owner.historyGone(watcher, compactRevision);
    }
    if (batch.members.size === 0) return 0;
    const hasSetBack = retainedRevision < compactRevision && [...batch.members].some((w) => this.#setBack.has(w));
    for (const watcher of batch.slice(revision, hasSetBack ? retainedRevision : compactRevision, changesMax)) {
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

  /** Joins up to 512 waiting watchers for each class that has no batch. */
  #formBatches(streams: readonly WatchStream[], revision: number): void {
    this.#offered.clear();
    const chosen = new Map<number, Watcher[]>();
    for (const stream of streams) {
      // If it has filled since, `shrunk` offers it again.
      const { waiting, hasRoom } = stream;
      const before = waiting.size;
      if (hasRoom) this.#choose(waiting, revision, chosen);
      const stays = hasRoom && waiting.size > 0;
      // One that was served goes behind the others.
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

  /** A snapshot has replaced the history: positions in the old one mean nothing now, so all watchers wait again. */
  restart(): void {
    for (const batch of this.#batches.values()) {
      for (const watcher of batch.members) {
        batch.remove(watcher);
        this.#wait(watcher);
      }
    }
    this.#batches.clear();
    // The new store may be in the middle of a compaction.
    this.#setBack.clear();
    this.#slicesLeft = 0;
  }
}
