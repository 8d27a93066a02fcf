/**
 * A group holds the watchers of one key or range. Within a group, a bundle holds the watchers that have the same stream
 * and options. The hub handles a change once per bundle, not once per watcher. Groups are kept in an index, which finds
 * them by key (`watcher-index.ts`).
 *
 * ```
 *   WatcherGroup "k"
 *     bundle stream 1, plain      watchers 0 1 2 ... 99      tail: the newest response queued for them
 *     bundle stream 1, prev_kv    watchers 100
 *     bundle stream 2, plain      watchers 0 1
 * ```
 *
 * Queued responses use a bundle's watcher array as their recipient list. The array is copy-on-write from then on, so
 * adding or cancelling a watcher does not affect queued responses.
 */
import { assert } from "../../../base/assert.ts";
import type { EncodedEvent, EventBytes } from "./event-bytes.ts";
import type { EventSource } from "./event-source.ts";
import { OPTION_COMBINATIONS, optionBits, WatchOptions } from "./watch-options.ts";
import type { WatchResponse } from "./watch-response.ts";
import type { Watcher, WatchStream } from "./watcher.ts";

/** A group with up to this many bundles is searched linearly. A larger group uses a map. */
const SEARCHED_BUNDLES_MAX = 8;
/** A bundle's booleans, in the bits of `flags` above those of the {@link WatchOptions}. */
const Flag = { Leaving: 16, Lent: 32 } as const;
/** The `key` of a bundle that accepts no further watchers, because its watcher starts at a future revision. */
const UNSHARED = -1;

/** The watchers in a group that have the same stream and the same options. */
export class WatcherBundle extends WatchOptions {
  readonly group: WatcherGroup;
  readonly stream: WatchStream;
  /** The stream and options packed into a number, or {@link UNSHARED} if the bundle accepts no further watchers. */
  readonly key: number;
  /** Changes below this revision are not delivered to the bundle. */
  readonly minRevision: number;
  /**
   * The newest response queued for all of `watchers`, as long as no recipient has taken it and events can be merged
   * into it.
   */
  tail: WatchResponse | undefined;
  /** The bundle's index in `group.bundles`. */
  slot = -1;
  #watchers: Watcher[] = [];

  constructor(group: WatcherGroup, like: Watcher, key: number, minRevision: number) {
    super(optionBits(like));
    this.group = group;
    this.stream = like.stream;
    this.key = key;
    this.minRevision = minRevision;
  }

  /**
   * True if the bundle is about to leave the index, because its stream is closed or was full during the current
   * notification.
   */
  get leaving(): boolean {
    return (this.flags & Flag.Leaving) !== 0;
  }
  set leaving(isSet: boolean) {
    this.flags = isSet ? this.flags | Flag.Leaving : this.flags & ~Flag.Leaving;
  }

  /** The bundle's watchers. The array is valid until a watcher is added or removed. */
  get watchers(): readonly Watcher[] {
    return this.#watchers;
  }

  /** The group's range, unless the group has only one watcher. */
  get sharedRange(): WatcherGroup | undefined {
    return this.group.bundles.length === 1 && this.#watchers.length === 1 ? undefined : this.group;
  }

  /** Returns the current watchers as an array that will never change: the bundle copies it before its next update. */
  lend(): readonly Watcher[] {
    this.flags |= Flag.Lent;
    return this.#watchers;
  }

  wants({ isDelete }: { readonly isDelete: boolean }): boolean {
    return isDelete ? !this.noDelete : !this.noPut;
  }

  /** Returns the change encoded with or without prev_kv, as this bundle requires. */
  encoded(bytes: EventBytes, source: EventSource): EncodedEvent {
    return this.prevKv ? bytes.withPrev(source) : bytes.plain();
  }

  add(watcher: Watcher): void {
    this.own();
    watcher.bundle = this;
    watcher.slot = this.#watchers.length;
    this.#watchers = appended(this.#watchers, watcher);
  }

  remove(watcher: Watcher): void {
    assert(this.#watchers[watcher.slot] === watcher, "watcher is not in this bundle");
    this.own();
    const last = this.#watchers.pop()!;
    if (last !== watcher) {
      this.#watchers[watcher.slot] = last;
      last.slot = watcher.slot;
    }
    watcher.bundle = undefined;
    watcher.slot = -1;
  }

  /** Prepares the watcher array for an update. Not a `#private` method, which would add 8 bytes to each object. */
  private own(): void {
    this.tail = undefined;
    if ((this.flags & Flag.Lent) === 0) return;
    this.#watchers = this.#watchers.slice();
    this.flags &= ~Flag.Lent;
  }
}

/** All watchers of one key or one range within one index. */
export class WatcherGroup {
  readonly key: string;
  readonly end: string | undefined;
  bundles: WatcherBundle[] = [];
  #byKey: Map<number, WatcherBundle> | undefined;

  constructor(key: string, end: string | undefined) {
    this.key = key;
    this.end = end;
  }

  /** `nextRevision` is the revision of the next change that will be looked up in the index. */
  add(watcher: Watcher, nextRevision: number): void {
    const isUnshared = watcher.minRevision > nextRevision;
    const key = isUnshared ? UNSHARED : bundleKey(watcher);
    let bundle = isUnshared ? undefined : this.#find(key);
    if (bundle === undefined) {
      bundle = new WatcherBundle(this, watcher, key, isUnshared ? watcher.minRevision : 0);
      bundle.slot = this.bundles.length;
      this.bundles = appended(this.bundles, bundle);
      if (!isUnshared) this.#byKey?.set(key, bundle);
    }
    bundle.add(watcher);
  }

  remove(watcher: Watcher, bundle: WatcherBundle): void {
    bundle.remove(watcher);
    if (bundle.watchers.length > 0) return;
    const last = this.bundles.pop()!;
    if (last !== bundle) {
      this.bundles[bundle.slot] = last;
      last.slot = bundle.slot;
    }
    this.#byKey?.delete(bundle.key);
  }

  #find(key: number): WatcherBundle | undefined {
    const { bundles } = this;
    if (this.#byKey === undefined && bundles.length > SEARCHED_BUNDLES_MAX) {
      this.#byKey = new Map();
      for (const bundle of bundles) if (bundle.key !== UNSHARED) this.#byKey.set(bundle.key, bundle);
    }
    if (this.#byKey !== undefined) return this.#byKey.get(key);
    for (let i = 0; i < bundles.length; i++) if (bundles[i]!.key === key) return bundles[i];
    return undefined;
  }
}

/** Avoids `push` on an empty array: most of these arrays hold one item, and V8 reserves 17 slots at the first push. */
function appended<T>(items: T[], item: T): T[] {
  if (items.length === 0) return [item];
  items.push(item);
  return items;
}

function bundleKey(watcher: Watcher): number {
  return watcher.stream.serial * OPTION_COMBINATIONS + optionBits(watcher);
}
