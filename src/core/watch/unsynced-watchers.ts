/**
 * Watchers that are behind the present (etcd's `unsynced`). They wait until their stream has room, and then read the history in slices, up to 512 of
 * them with one scan (`catch-up-batch.ts`). One that reaches the present, or whose history was compacted, is handed back.
 */
import { BATCH_WATCHERS_MAX, CatchUpBatch } from "./catch-up-batch.ts";
import type { EventSource } from "./event-source.ts";
import type { WatchStream } from "./watch-stream.ts";
import { type Watcher, WatcherState } from "./watcher.ts";

/** Changes that one slice of catching up looks at: a millisecond or two. Keeps a response well below etcd's 1000 revisions too. */
const SLICE_CHANGES_MAX = 500;
/** For each new change a batch is to look at so many, or it would never reach the present. */
const LOOKS_PER_CHANGE = 2;
/** One deletion of a million keys is no reason to hurry for long. */
const OWED_LOOKS_MAX = 100 * SLICE_CHANGES_MAX;
/** Batches that catch up side by side, so that a watcher a little behind does not wait for one far behind. */
const BATCHES_MAX = 8;
/** Watchers whose positions are this close share a batch. */
const BATCH_REVISIONS_MAX = 10_000;

export interface UnsyncedWatchersOwner {
  /** There is something to catch up with, where there was nothing before: `catchUp` is to be called. Names one of the streams. */
  catchUpReady(stream: WatchStream): void;
  /** The watcher has every change up to the present. */
  caughtUp(watcher: Watcher): void;
  /** Changes that the watcher still needs were compacted. */
  historyGone(watcher: Watcher, compactRevision: number): void;
}

export class UnsyncedWatchers {
  /** Watchers that are behind. */
  count: number;
  readonly #source: EventSource;
  readonly #owner: UnsyncedWatchersOwner;
  /** Streams with waiting watchers and room for what they will read. */
  readonly #eligible: Set<WatchStream>;
  readonly #batches: CatchUpBatch[];
  #nextBatch: number;
  #newestFirst: boolean;
  #signaled: boolean;
  #owedLooks: number;

  constructor(source: EventSource, owner: UnsyncedWatchersOwner) {
    this.count = 0;
    this.#source = source;
    this.#owner = owner;
    this.#eligible = new Set();
    this.#batches = [];
    this.#nextBatch = 0;
    this.#newestFirst = false;
    this.#signaled = false;
    this.#owedLooks = 0;
  }

  /** Whether {@link catchUp} has something to do now. */
  get hasWork(): boolean {
    return this.#batches.length > 0 || this.#eligible.size > 0;
  }

  /** Changes come faster than the slices so far make up for. */
  get isOutpaced(): boolean {
    return this.#owedLooks > 0;
  }

  /** The history has grown by so many changes. */
  historyGrew(changes: number): void {
    if (!this.hasWork) return;
    const looks = changes * LOOKS_PER_CHANGE * Math.max(1, this.#batches.length);
    this.#owedLooks = Math.min(OWED_LOOKS_MAX, this.#owedLooks + looks);
  }

  /** Takes in a watcher that has every change below its `minRevision`. */
  add(watcher: Watcher): void {
    this.count++;
    watcher.stream.notCurrent.add(watcher);
    this.#wait(watcher);
  }

  remove(watcher: Watcher): void {
    this.count--;
    const { batch, stream } = watcher;
    if (batch !== undefined) batch.remove(watcher);
    else {
      stream.waiting.delete(watcher);
      if (stream.waiting.size === 0) this.#eligible.delete(stream);
    }
  }

  /** The stream has sent something. */
  shrunk(stream: WatchStream): void {
    if (stream.waiting.size > 0 && stream.hasRoom) this.#offer(stream);
  }

  forget(stream: WatchStream): void {
    this.#eligible.delete(stream);
  }

  #wait(watcher: Watcher): void {
    const { stream } = watcher;
    watcher.state = WatcherState.Waiting;
    stream.waiting.add(watcher);
    if (stream.hasRoom) this.#offer(stream);
  }

  #offer(stream: WatchStream): void {
    this.#eligible.add(stream);
    if (this.#signaled) return;
    this.#signaled = true;
    this.#owner.catchUpReady(stream);
  }

  /** One slice, about `changesMax` stored changes looked at, up to a revision. Returns how many events it queued. */
  catchUp(revision: number, changesMax: number = SLICE_CHANGES_MAX): number {
    if (this.#batches.length < BATCHES_MAX && this.#eligible.size > 0) this.#formBatch();
    let queued = 0;
    const { length } = this.#batches;
    if (length > 0) {
      this.#nextBatch = this.#nextBatch >= length ? 0 : this.#nextBatch;
      const batch = this.#batches[this.#nextBatch]!;
      queued = this.#runSlice(batch, revision, changesMax);
      if (batch.members.size === 0) this.#batches.splice(this.#nextBatch, 1);
      else this.#nextBatch++;
    }
    this.#signaled = this.hasWork;
    this.#owedLooks = this.hasWork ? Math.max(0, this.#owedLooks - changesMax) : 0;
    return queued;
  }

  #runSlice(batch: CatchUpBatch, revision: number, changesMax: number): number {
    const { compactRevision } = this.#source;
    for (const watcher of batch.compactedMembers(compactRevision)) {
      batch.remove(watcher);
      this.count--;
      this.#owner.historyGone(watcher, compactRevision);
    }
    if (batch.members.size === 0) return 0;
    for (const watcher of batch.slice(revision, compactRevision, changesMax)) this.#wait(watcher);
    if (batch.position.revision > revision) {
      for (const watcher of batch.members) {
        batch.remove(watcher);
        this.count--;
        this.#owner.caughtUp(watcher);
      }
    }
    return batch.queuedEvents;
  }

  /** Joins up to 512 waiting watchers whose positions are close; takes turns between those nearest to and farthest from the present. */
  #formBatch(): void {
    let oldest = Number.MAX_SAFE_INTEGER;
    let newest = 0;
    for (const stream of this.#eligible) {
      if (!stream.hasRoom) {
        // Filled since; `shrunk` offers it again.
        this.#eligible.delete(stream);
        continue;
      }
      for (const { minRevision } of stream.waiting) {
        if (minRevision < oldest) oldest = minRevision;
        if (minRevision > newest) newest = minRevision;
      }
    }
    const from = this.#newestFirst ? newest - BATCH_REVISIONS_MAX : oldest;
    const to = this.#newestFirst ? newest : oldest + BATCH_REVISIONS_MAX;
    this.#newestFirst = !this.#newestFirst;
    const chosen: Watcher[] = [];
    for (const stream of this.#eligible) {
      for (const watcher of stream.waiting) {
        if (watcher.minRevision < from || watcher.minRevision > to) continue;
        if (chosen.length === BATCH_WATCHERS_MAX) break;
        chosen.push(watcher);
        stream.waiting.delete(watcher);
      }
      if (stream.waiting.size === 0) this.#eligible.delete(stream);
    }
    if (chosen.length > 0) this.#batches.push(new CatchUpBatch(this.#source, chosen));
  }

  /** A snapshot has replaced the history: positions in the old one mean nothing now, so all watchers wait again. */
  restart(): void {
    for (const batch of this.#batches) {
      for (const watcher of batch.members) {
        batch.remove(watcher);
        this.#wait(watcher);
      }
    }
    this.#batches.length = 0;
  }
}
