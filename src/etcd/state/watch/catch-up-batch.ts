/**
 * A batch of up to 512 unsynced watchers that catch up with one shared scan of the history (etcd
 * mvcc/watchable_store.go syncWatchers). The scan runs in slices and keeps its position between them, so a watcher that
 * is 500,000 revisions behind costs a single pass.
 *
 * During a slice, each watcher collects its events in one open response. The response is queued when the slice ends. If
 * the slice ended in the middle of the response's last revision, the response stays open: a revision is never split.
 */
import type { EventPosition, EventVisitor } from "../mvcc/event-scan.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import { EventBytes } from "./event-bytes.ts";
import { joinShortTails } from "./event-run.ts";
import type { EventSource } from "./event-source.ts";
import { type Watcher, WatcherState } from "./watcher.ts";
import type { WatcherGroup } from "./watcher-group.ts";
import { WatcherIndex } from "./watcher-index.ts";

/**
 * Target number of events delivered to watchers per slice: about a millisecond at 60 ns each. When many watchers watch
 * the same keys, a slice scans fewer changes.
 */
const DELIVERIES_PER_SLICE = 16_000;
const CHANGES_PER_SLICE_MIN = 8;

/**
 * DIVERGES: a response above this size takes no further revision, whereas etcd puts a thousand revisions into one. gRPC
 * clients other than clientv3 reject messages above 4 MiB by default, and would request the same events forever. The
 * last revision can add 1.5 MiB of values and as much again of previous values, and the total still stays below 4 MiB.
 */
const RESPONSE_BYTES_MAX = 512 * 1024;

/**
 * An open response with more events than this has its short events merged into larger buffers after each slice. That
 * keeps the number of buffers low, because sending the response visits them all in one turn.
 */
const SEPARATE_EVENTS_MAX = 1000;

/** etcd's maxWatchersPerSync. */
export const BATCH_WATCHERS_MAX = 512;

export class CatchUpBatch implements EventVisitor {
  readonly members: Set<Watcher>;
  readonly position: EventPosition;
  /** Bytes of the events collected for a partly scanned revision. An event shared by several watchers counts once. */
  gatheredBytes = 0;
  readonly #source: EventSource;
  readonly #index = new WatcherIndex();
  /** Watchers that have an open response, which is not queued yet. */
  #gathering: Watcher[] = [];
  /** Watchers whose stream became full. They leave the batch when the slice ends. */
  readonly #leaving: Watcher[] = [];
  readonly #groups: WatcherGroup[] = [];
  #headerRevision = 0;
  /** The oldest revision from which the current slice may read previous values. */
  #floor = 0;
  #visitedRevision = 0;
  #queuedEvents = 0;
  /**
   * Maximum number of changes for the next slice to scan. It starts at the worst case and adapts to the last slice's
   * cost.
   */
  #changesLimit: number;
  #deliveries = 0;

  constructor(source: EventSource, watchers: readonly Watcher[]) {
    this.members = new Set(watchers);
    this.position = { revision: this.#oldestNeeded(), subRevision: 0 };
    this.#source = source;
    this.#changesLimit = Math.max(CHANGES_PER_SLICE_MIN, Math.floor(DELIVERIES_PER_SLICE / watchers.length));
    for (const watcher of watchers) {
      watcher.state = WatcherState.CatchingUp;
      watcher.batch = this;
      this.#index.add(watcher, Number.MAX_SAFE_INTEGER);
    }
  }

  /** Events queued by the last slice. */
  get queuedEvents(): number {
    return this.#queuedEvents;
  }

  /** The watchers whose open response holds part of a revision. Valid between slices. */
  get gathering(): readonly Watcher[] {
    return this.#gathering;
  }

  /**
   * Removes a watcher and drops its open response. No event is lost, because its `minRevision` still precedes those
   * events.
   */
  remove(watcher: Watcher): void {
    this.members.delete(watcher);
    this.#index.remove(watcher);
    watcher.batch = undefined;
    if (watcher.open === undefined) return;
    watcher.stream.dropResponse(watcher.open);
    watcher.open = undefined;
    watcher.openCarried = false;
    watcher.gathering = false;
    this.#gathering = this.#gathering.filter((other) => other !== watcher);
  }

  /** The watchers in this batch that still need changes below `compactRevision`. */
  membersBelow(compactRevision: number): Watcher[] {
    if (compactRevision <= this.position.revision) return [];
    const lost: Watcher[] = [];
    for (const watcher of this.members) if (watcher.minRevision < compactRevision) lost.push(watcher);
    return lost;
  }

  /**
   * Scans one slice of the history up to `revision`, and queues the collected responses. `floor` is the oldest revision
   * that may be read. Returns the watchers that left the batch because their stream is full. The batch is done when
   * `position.revision` exceeds `revision`.
   */
  slice(revision: number, floor: number, changesMax: number): readonly Watcher[] {
    const { position } = this;
    // Skip ahead if the watchers that needed the earlier changes have left.
    const needed = Math.max(floor, this.#oldestNeeded());
    if (position.revision < needed) {
      position.revision = needed;
      position.subRevision = 0;
    }
    this.#headerRevision = revision;
    this.#floor = floor;
    this.#queuedEvents = 0;
    this.#leaving.length = 0;
    this.#deliveries = 0;
    this.#source.scanEvents(position, revision, Math.min(changesMax, this.#changesLimit), this);
    if (this.#deliveries > DELIVERIES_PER_SLICE) {
      this.#changesLimit = Math.max(CHANGES_PER_SLICE_MIN, this.#changesLimit >>> 1);
    } else if (this.#deliveries * 4 < DELIVERIES_PER_SLICE && this.#changesLimit < changesMax) {
      this.#changesLimit *= 2;
    }

    const partial = position.subRevision > 0 ? position.revision : 0;
    const kept: Watcher[] = [];
    for (const watcher of this.#gathering) {
      if (watcher.openLastRevision === partial && watcher.state === WatcherState.CatchingUp) {
        watcher.openCarried = true;
        kept.push(watcher);
      } else {
        watcher.gathering = false;
        this.#queue(watcher);
      }
    }
    this.#gathering = kept;
    if (kept.length === 0) this.gatheredBytes = 0;
    const long = kept.filter(({ open }) => open!.eventCount > SEPARATE_EVENTS_MAX).map(({ open }) => open!.events);
    joinShortTails(long, partial);
    for (const { stream, open } of kept) stream.recount(open!);
    for (const watcher of this.#leaving) this.remove(watcher);
    for (const watcher of this.members) {
      if (watcher.open === undefined && watcher.minRevision < position.revision)
        watcher.minRevision = position.revision;
    }
    return this.#leaving;
  }

  #oldestNeeded(): number {
    let oldest = Number.MAX_SAFE_INTEGER;
    for (const { minRevision } of this.members) oldest = Math.min(oldest, minRevision);
    return oldest;
  }

  #queue(watcher: Watcher): void {
    this.#queuedEvents += watcher.open!.eventCount;
    watcher.open!.lastEventRevision = watcher.openLastRevision;
    watcher.stream.enqueueSingle(watcher.open!);
    watcher.open = undefined;
    watcher.openCarried = false;
  }

  wants(key: string): boolean {
    return this.#index.has(key);
  }

  visit(event: WatchEvent): void {
    const groups = this.#groups;
    groups.length = 0;
    this.#index.groupsOf(event.key, groups);
    const bytes = new EventBytes(event);
    const revision = event.modRevision;
    if (revision !== this.#visitedRevision) this.gatheredBytes = 0;
    this.#visitedRevision = revision;
    for (let g = 0; g < groups.length; g++) {
      const { bundles } = groups[g]!;
      for (let b = 0; b < bundles.length; b++) {
        const bundle = bundles[b]!;
        if (event.isDelete ? bundle.noDelete : bundle.noPut) continue;
        const { watchers } = bundle;
        for (let i = 0; i < watchers.length; i++) {
          const watcher = watchers[i]!;
          if (revision < watcher.minRevision || watcher.state !== WatcherState.CatchingUp) continue;
          this.#give(watcher, bytes, revision);
        }
      }
    }
    this.gatheredBytes += bytes.encodedBytes;
  }

  #give(watcher: Watcher, bytes: EventBytes, revision: number): void {
    const { stream } = watcher;
    if (watcher.open === undefined || watcher.openLastRevision !== revision) {
      if (stream.full) {
        // The watcher has every event before this revision. Its open response is queued when the slice ends.
        watcher.state = WatcherState.Waiting;
        watcher.minRevision = revision;
        this.#leaving.push(watcher);
        return;
      }
    }
    // A response carried over from the previous slice stayed open only for the rest of its last revision.
    const isComplete = watcher.openCarried || (watcher.open?.eventsBytes ?? 0) > RESPONSE_BYTES_MAX;
    if (isComplete && watcher.openLastRevision !== revision) {
      this.#queue(watcher);
      watcher.minRevision = revision;
    }
    this.#deliveries++;
    watcher.openLastRevision = revision;
    const encoded = watcher.prevKv ? bytes.withPrev(this.#source, this.#floor) : bytes.plain();
    if (watcher.open === undefined) {
      watcher.open = stream.openResponse(watcher, this.#headerRevision, encoded);
      if (!watcher.gathering) this.#gathering.push(watcher);
      watcher.gathering = true;
    } else {
      stream.addEvent(watcher.open, encoded);
    }
  }
}
