/**
 * Watchers that have every change up to the present (etcd's `synced`): a further one is queued for them in the turn in which it happens. Those whose
 * stream has no room for it fall behind (`unsynced-watchers.ts`), and read it later.
 */
import { assert } from "../../base/assert.ts";
import type { WatchEvent } from "../mvcc/watch-event.ts";
import { type EncodedEvent, EventBytes } from "./event-bytes.ts";
import { EventRun, runsOf } from "./event-run.ts";
import type { EventSource } from "./event-source.ts";
import type { Watcher } from "./watcher.ts";
import type { WatcherBundle, WatcherGroup } from "./watcher-group.ts";
import { WatcherIndex } from "./watcher-index.ts";

export class SyncedWatchers {
  readonly #source: EventSource;
  readonly #index: WatcherIndex;
  readonly #fellBehind: (watcher: Watcher) => void;
  readonly #groups: WatcherGroup[];
  /** Bundles that are to catch up with the transaction being notified, mostly because their stream is full. */
  readonly #lagging: WatcherBundle[];
  /** Changes of the next transaction, in order. */
  #prepared: EventRun[];
  /** By the present {@link notify}. */
  #queuedEvents: number;

  /** `fellBehind` takes over a watcher that has got every change below its `minRevision`. `secret`: see `interval-tree.ts`. */
  constructor(source: EventSource, fellBehind: (watcher: Watcher) => void, secret: number | undefined) {
    this.#source = source;
    this.#index = new WatcherIndex(secret);
    this.#fellBehind = fellBehind;
    this.#groups = [];
    this.#lagging = [];
    this.#prepared = [];
    this.#queuedEvents = 0;
  }

  /** `nextRevision`: of the next change. */
  add(watcher: Watcher, nextRevision: number): void {
    this.#index.add(watcher, nextRevision);
  }

  remove(watcher: Watcher): void {
    this.#index.remove(watcher);
  }

  /** See {@link WatchHub.prepare}. */
  prepare(events: readonly WatchEvent[]): void {
    this.#index.newGroups ??= [];
    for (const run of runsOf(events, this.#index)) {
      for (const { bundles } of run.groups)
        for (const bundle of bundles) if (!bundle.stream.full && bundle.wants(run)) run.blocks(bundle, this.#source);
      this.#prepared.push(run);
    }
  }

  /** The changes of one write transaction; `revision` is theirs. Returns how many events it queued. */
  notify(events: readonly WatchEvent[], revision: number): number {
    this.#queuedEvents = 0;
    const told = this.#prepared.length === 0 ? 0 : this.#notifyPrepared(events, revision);
    if (this.#index.size > 0) {
      this.#notifyEach(events, told, events.length, revision);
      if (this.#lagging.length > 0) this.#moveLagging(revision);
    }
    return this.#queuedEvents;
  }

  /** Up to the last change that was prepared; returns how many these were. */
  #notifyPrepared(events: readonly WatchEvent[], revision: number): number {
    const runs = this.#prepared;
    this.#prepared = [];
    this.#putUnpreparedAside(runs, revision);
    let told = 0;
    for (const run of runs) {
      const from = events.indexOf(run.events[0]!, told);
      assert(from >= 0, "changes that were prepared come in their order");
      this.#notifyEach(events, told, from, revision);
      for (const group of run.groups) this.#notifyGroup(group, run, revision);
      told = from + run.events.length;
    }
    return told;
  }

  /** Watchers for which not all events were encoded have to catch up: to do it here would mean to look at each of a million changes, and to read old values. */
  #putUnpreparedAside(runs: readonly EventRun[], revision: number): void {
    let { lowestKey, highestKey } = runs[0]!;
    for (const run of runs) {
      if (run.lowestKey < lowestKey) ({ lowestKey } = run);
      if (run.highestKey > highestKey) ({ highestKey } = run);
      for (const { bundles } of run.groups)
        for (const bundle of bundles) if (bundle.wants(run) && !run.isMadeFor(bundle)) this.#putAside(bundle, revision);
    }
    for (const { key, end, bundles } of this.#index.newGroups!) {
      if (key > highestKey || (end === undefined ? key < lowestKey : end <= lowestKey)) continue;
      for (const bundle of bundles) this.#putAside(bundle, revision);
    }
    this.#index.newGroups = undefined;
  }

  #putAside(bundle: WatcherBundle, revision: number): void {
    if (bundle.leaving || revision < bundle.minRevision) return;
    bundle.leaving = true;
    this.#lagging.push(bundle);
  }

  #notifyEach(events: readonly WatchEvent[], from: number, to: number, revision: number): void {
    const groups = this.#groups;
    for (let e = from; e < to; e++) {
      const event = events[e]!;
      groups.length = 0;
      this.#index.groupsOf(event.key, groups);
      if (groups.length === 0) continue;
      const bytes = new EventBytes(event);
      for (let g = 0; g < groups.length; g++) this.#notifyGroup(groups[g]!, bytes, revision);
    }
  }

  #notifyGroup(group: WatcherGroup, bytes: EventBytes | EventRun, revision: number): void {
    const { bundles } = group;
    for (let i = 0; i < bundles.length; i++) {
      const bundle = bundles[i]!;
      if (revision < bundle.minRevision || !bundle.wants(bytes) || bundle.leaving) continue;
      if (bundle.stream.full && bundle.tail?.headerRevision !== revision) this.#putAside(bundle, revision);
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

  /** They read the transaction later. */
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
}
