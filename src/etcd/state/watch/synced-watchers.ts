/**
 * Watchers that are up to date (etcd's `synced`). A new change is queued for them in the same turn in which it happens.
 * A watcher whose stream is full becomes unsynced (`unsynced-watchers.ts`) and reads the change later.
 *
 * Notifying costs the number of changes times the number of matching range watchers. This work is counted in "looks":
 * one look matches one change against one bundle (`watcher-group.ts`). If a write exceeds `looksMax`, range watchers
 * become unsynced too. They are removed from the watcher index (`watcher-index.ts`) before any event of the revision is
 * queued, so they later get the whole revision. A single-key watcher sees at most one change per revision, and stays
 * synced.
 */
import { itemsOf, type Sequence } from "../../../base/collections/sequence.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import { type EncodedEvent, EventBytes } from "./event-bytes.ts";
import { EventRun, eventsOutside, runsOf } from "./event-run.ts";
import type { EventSource } from "./event-source.ts";
import type { Watcher } from "./watcher.ts";
import type { WatcherBundle, WatcherGroup } from "./watcher-group.ts";
import { WatcherIndex } from "./watcher-index.ts";

export interface SyncedWatchersOptions {
  /** Random seed for the interval tree (`interval-tree.ts`). */
  readonly secret: number | undefined;
  /** The limit on looks per turn. See {@link WatchHubOptions.looksMax}. */
  readonly looksMax: number;
  /** The memory limit for the encoded events of one revision. See {@link WatchHubOptions.revisionBytesMax}. */
  readonly revisionBytesMax: () => number;
}

export class SyncedWatchers {
  readonly #source: EventSource;
  readonly #index: WatcherIndex;
  readonly #fellBehind: (watcher: Watcher) => void;
  readonly #looksMax: number;
  readonly #revisionBytesMax: () => number;
  /** Work counted against `looksMax` in the current turn. */
  #looks = 0;
  /**
   * The matching groups of all changes being notified, concatenated. The groups of change `e` start at
   * `#groupsFrom[e]`.
   */
  readonly #groups: WatcherGroup[] = [];
  readonly #groupsFrom: number[] = [0];
  /** Bundles that must read the current transaction later from the store, usually because their stream is full. */
  readonly #lagging: WatcherBundle[] = [];
  /** Watchers removed from the index to limit the work. They become unsynced when the next transaction is notified. */
  readonly #evicted = new Set<Watcher>();
  /**
   * The changes of the next transaction that were encoded in advance ("prepared"), in order. Each run is consecutive
   * changes that match the same watchers (`event-run.ts`).
   */
  #prepared: EventRun[] = [];
  /** The work that queueing the prepared runs will take, counted against `looksMax`. */
  #preparedLooks = 0;
  /** Total size of the prepared runs' encoded events. */
  #preparedBytes = 0;
  /** True if the prepared runs' encoded events exceeded the memory limit and were dropped. */
  #isOverfull = false;
  /** Number of events queued by the current {@link notify} call. */
  #queuedEvents = 0;

  /**
   * `fellBehind` is called with each watcher that becomes unsynced. The watcher has received every change below its
   * `minRevision`.
   */
  constructor(
    source: EventSource,
    fellBehind: (watcher: Watcher) => void,
    { secret, looksMax, revisionBytesMax }: SyncedWatchersOptions,
  ) {
    this.#source = source;
    this.#index = new WatcherIndex(secret);
    this.#fellBehind = fellBehind;
    this.#looksMax = looksMax;
    this.#revisionBytesMax = revisionBytesMax;
  }

  /** `nextRevision` is the revision of the next change. */
  add(watcher: Watcher, nextRevision: number): void {
    this.#index.add(watcher, nextRevision);
  }

  remove(watcher: Watcher): void {
    if (watcher.bundle === undefined) this.#evicted.delete(watcher);
    else this.#index.remove(watcher);
  }

  /** Encodes changes of the next transaction in advance. See {@link WatchHub.prepare}. */
  prepare(events: Sequence<WatchEvent>): void {
    this.#index.newGroups ??= [];
    this.#looks = 0;
    for (const run of runsOf(itemsOf(events), (key, into) => this.#lookUp(key, into, "group"))) {
      for (const group of run.groups) {
        if (group.end !== undefined) {
          this.#preparedLooks += group.bundles.length;
          if (this.#preparedLooks > this.#looksMax) this.#evict(group);
        }
        for (const bundle of group.bundles)
          if (!this.#isOverfull && !bundle.stream.full && bundle.wants(run)) run.blocks(bundle, this.#source);
      }
      this.#prepared.push(run);
      this.#count(run.seal());
    }
  }

  #count(blockBytes: number): void {
    this.#preparedBytes += blockBytes;
    if (blockBytes === 0 || this.#preparedBytes <= this.#revisionBytesMax()) return;
    this.#isOverfull = true;
    for (const run of this.#prepared) run.dropBlocks();
  }

  /** Queues the changes of the write transaction at `revision`. Returns the number of events queued. */
  notify(events: Sequence<WatchEvent>, revision: number): number {
    this.#queuedEvents = 0;
    if (this.#prepared.length > 0) this.#notifyPrepared(events, revision);
    else if (this.#index.size > 0) {
      this.#findGroups(events);
      this.#notifyEach(events, 0, events.length, revision);
    }
    if (this.#lagging.length > 0) this.#moveLagging(revision);
    if (this.#evicted.size > 0) this.#moveEvicted(revision);
    return this.#queuedEvents;
  }

  /**
   * Looks up the groups of all changes before any is queued, because a watcher that is removed to limit the work must
   * not have received part of the revision.
   */
  #findGroups(events: Sequence<WatchEvent>): void {
    const groups = this.#groups;
    groups.length = 0;
    this.#looks = 0;
    for (let e = 0; e < events.length; e++) {
      this.#lookUp(events.at(e)!.key, groups, "bundle");
      this.#groupsFrom[e + 1] = groups.length;
    }
  }

  /**
   * Appends the groups that watch a key, and counts the work: one look per range group or per bundle, as `countPer`
   * says. Bundles that filter out the change count too, because checking the filter is work. If earlier keys have used
   * up `looksMax`, the range groups are removed from the index.
   */
  #lookUp(key: string, into: WatcherGroup[], countPer: "group" | "bundle"): void {
    const from = into.length;
    const isSpent = this.#looks > this.#looksMax;
    this.#index.groupsOf(key, into);
    let looks = 0;
    for (let g = from; g < into.length; g++) {
      const group = into[g]!;
      if (group.end === undefined) continue;
      if (isSpent) this.#evict(group);
      else looks += countPer === "group" ? 1 : group.bundles.length;
    }
    // A change's first look is not counted, because it costs less than applying the change did.
    if (looks > 1) this.#looks += looks - 1;
  }

  #evict({ bundles }: WatcherGroup): void {
    while (bundles.length > 0) {
      for (const watcher of bundles.at(-1)!.lend()) {
        this.#index.remove(watcher);
        this.#evicted.add(watcher);
      }
    }
  }

  #notifyPrepared(events: Sequence<WatchEvent>, revision: number): void {
    const runs = this.#prepared;
    this.#prepared = [];
    this.#preparedLooks = 0;
    this.#preparedBytes = 0;
    this.#isOverfull = false;
    const { others, othersBefore } = eventsOutside(runs, events);
    this.#findGroups(others);
    this.#markUnpreparedLagging(runs, revision);
    let notified = 0;
    for (const [i, run] of runs.entries()) {
      this.#notifyEach(others, notified, othersBefore[i]!, revision);
      for (const group of run.groups) this.#notifyGroup(group, run, revision);
      notified = othersBefore[i]!;
    }
    this.#notifyEach(others, notified, others.length, revision);
  }

  /**
   * Marks bundles as lagging, so that they read this transaction from the store later, if some of their events were not
   * encoded in advance. Encoding them here could mean visiting a million changes and reading previous values.
   */
  #markUnpreparedLagging(runs: readonly EventRun[], revision: number): void {
    let { lowestKey, highestKey } = runs[0]!;
    for (const run of runs) {
      if (run.lowestKey < lowestKey) ({ lowestKey } = run);
      if (run.highestKey > highestKey) ({ highestKey } = run);
      for (const { bundles } of run.groups)
        for (const bundle of bundles)
          if (bundle.wants(run) && !run.isMadeFor(bundle)) this.#markLagging(bundle, revision);
    }
    for (const { key, end, bundles } of this.#index.newGroups!) {
      if (key > highestKey || (end === undefined ? key < lowestKey : end <= lowestKey)) continue;
      for (const bundle of bundles) this.#markLagging(bundle, revision);
    }
    this.#index.newGroups = undefined;
  }

  #markLagging(bundle: WatcherBundle, revision: number): void {
    if (bundle.leaving || revision < bundle.minRevision) return;
    bundle.leaving = true;
    this.#lagging.push(bundle);
  }

  /** Notifies the changes [from, to), using the groups from the last `#findGroups` call. */
  #notifyEach(events: Sequence<WatchEvent>, from: number, to: number, revision: number): void {
    const groups = this.#groups;
    for (let e = from; e < to; e++) {
      const first = this.#groupsFrom[e]!;
      const end = this.#groupsFrom[e + 1]!;
      if (first === end) continue;
      const bytes = new EventBytes(events.at(e)!);
      for (let g = first; g < end; g++) this.#notifyGroup(groups[g]!, bytes, revision);
    }
  }

  #notifyGroup(group: WatcherGroup, bytes: EventBytes | EventRun, revision: number): void {
    const { bundles } = group;
    for (let i = 0; i < bundles.length; i++) {
      const bundle = bundles[i]!;
      if (revision < bundle.minRevision || !bundle.wants(bytes) || bundle.leaving) continue;
      if (bundle.stream.full && bundle.tail?.headerRevision !== revision) this.#markLagging(bundle, revision);
      else if (bytes instanceof EventRun)
        for (const block of bytes.blocks(bundle, this.#source)) this.#queue(bundle, block, revision);
      else this.#queue(bundle, bundle.encoded(bytes, this.#source), revision);
    }
  }

  #queue(bundle: WatcherBundle, encoded: EncodedEvent, revision: number): void {
    const { stream } = bundle;
    if (!stream.join(bundle, encoded, revision)) stream.enqueueShared(bundle, encoded, revision);
    this.#queuedEvents += bundle.watchers.length * encoded.count;
  }

  /** Makes the watchers of lagging bundles unsynced. They read this transaction from the store later. */
  #moveLagging(revision: number): void {
    for (const bundle of this.#lagging) {
      const watchers = bundle.lend();
      for (const watcher of watchers) {
        this.#index.remove(watcher);
        watcher.minRevision = revision;
        this.#fellBehind(watcher);
      }
    }
    this.#lagging.length = 0;
  }

  #moveEvicted(revision: number): void {
    for (const watcher of this.#evicted) {
      if (watcher.stream.closed) continue;
      watcher.minRevision = Math.max(watcher.minRevision, revision);
      this.#fellBehind(watcher);
    }
    this.#evicted.clear();
  }
}
