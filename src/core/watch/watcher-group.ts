/**
 * Watchers of one key or range, gathered by stream: what the hub does for a change is done once per bundle, not once
 * per watcher.
 *
 * ```
 *   WatcherGroup "k"
 *     bundle stream 1, plain      watchers 0 1 2 ... 99      tail: the newest response queued for them
 *     bundle stream 1, prev_kv    watchers 100
 *     bundle stream 2, plain      watchers 0 1
 * ```
 *
 * The array of a bundle is handed out to queued responses as their recipients. From then on it is not changed but
 * replaced, so a watcher that is cancelled or comes later makes no difference to what is queued.
 */
import { assert } from "../../base/assert.ts";
import type { EncodedEvent, EventBytes } from "./event-bytes.ts";
import type { EventRun } from "./event-run.ts";
import type { EventSource } from "./event-source.ts";
import type { WatchResponse } from "./watch-response.ts";
import type { WatchStream } from "./watch-stream.ts";
import type { Watcher } from "./watcher.ts";

/** Bundles of a group that are looked through one by one; with more there is a map. */
const SEARCHED_BUNDLES_MAX = 8;
/** Combinations of the flags of a watch. */
const FLAG_COMBINATIONS = 16;
const Flag = { NoPut: 1, NoDelete: 2, PrevKv: 4, Fragment: 8, Leaving: 16, Lent: 32 } as const;
/** Key of bundles that take no further watchers. */
const ALONE = -1;

/** Watchers of one group that are of one stream and want the same. */
export class WatcherBundle {
  readonly group: WatcherGroup;
  readonly stream: WatchStream;
  /** Stream and flags as a number; {@link ALONE} when it takes no further watchers. */
  readonly key: number;
  /** Changes below this revision are not for it. */
  readonly minRevision: number;
  /** The newest response queued for all of `watchers`, while none of it was taken and it may grow. */
  tail: WatchResponse | undefined;
  /** Index in the group. */
  slot: number;
  #watchers: Watcher[];
  /** One field for all: most bundles have one watcher, and a member may have millions. */
  #flags: number;

  constructor(group: WatcherGroup, like: Watcher, key: number, minRevision: number) {
    this.group = group;
    this.stream = like.stream;
    this.#flags = flagsOf(like);
    this.key = key;
    this.minRevision = minRevision;
    this.tail = undefined;
    this.slot = -1;
    this.#watchers = [];
  }

  get noPut(): boolean {
    return (this.#flags & Flag.NoPut) !== 0;
  }
  get noDelete(): boolean {
    return (this.#flags & Flag.NoDelete) !== 0;
  }
  get prevKv(): boolean {
    return (this.#flags & Flag.PrevKv) !== 0;
  }
  get fragment(): boolean {
    return (this.#flags & Flag.Fragment) !== 0;
  }
  /** About to leave the index: the stream was full for a change of the transaction being notified, or is closed. */
  get leaving(): boolean {
    return (this.#flags & Flag.Leaving) !== 0;
  }
  set leaving(isSet: boolean) {
    this.#flags = isSet ? this.#flags | Flag.Leaving : this.#flags & ~Flag.Leaving;
  }

  /** Valid until the next change of the bundle. */
  get watchers(): readonly Watcher[] {
    return this.#watchers;
  }

  /** The watchers of now, never to change. */
  lend(): readonly Watcher[] {
    this.#flags |= Flag.Lent;
    return this.#watchers;
  }

  wants({ isDelete }: EventBytes | EventRun): boolean {
    return isDelete ? !this.noDelete : !this.noPut;
  }

  /** A change in the form that these watchers want. */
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

  /** Not `#own`: a private method takes 8 bytes in each object. */
  private own(): void {
    this.tail = undefined;
    if ((this.#flags & Flag.Lent) === 0) return;
    this.#watchers = this.#watchers.slice();
    this.#flags &= ~Flag.Lent;
  }
}

/** All watchers of one key or one range within one index. */
export class WatcherGroup {
  readonly key: string;
  readonly end: string | undefined;
  bundles: WatcherBundle[];
  #byKey: Map<number, WatcherBundle> | undefined;

  constructor(key: string, end: string | undefined) {
    this.key = key;
    this.end = end;
    this.bundles = [];
    this.#byKey = undefined;
  }

  /** `nextRevision`: of the next change that the index will be asked about. */
  add(watcher: Watcher, nextRevision: number): void {
    const alone = watcher.minRevision > nextRevision;
    const key = alone ? ALONE : bundleKey(watcher);
    let bundle = alone ? undefined : this.#find(key);
    if (bundle === undefined) {
      bundle = new WatcherBundle(this, watcher, key, alone ? watcher.minRevision : 0);
      bundle.slot = this.bundles.length;
      this.bundles = appended(this.bundles, bundle);
      if (!alone) this.#byKey?.set(key, bundle);
    }
    bundle.add(watcher);
  }

  remove(watcher: Watcher): void {
    const bundle = watcher.bundle!;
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
      for (const bundle of bundles) if (bundle.key !== ALONE) this.#byKey.set(bundle.key, bundle);
    }
    if (this.#byKey !== undefined) return this.#byKey.get(key);
    for (let i = 0; i < bundles.length; i++) if (bundles[i]!.key === key) return bundles[i];
    return undefined;
  }
}

/** Most of these lists keep one item, and V8 makes space for 17 at the first push. */
function appended<T>(items: T[], item: T): T[] {
  if (items.length === 0) return [item];
  items.push(item);
  return items;
}

function flagsOf({ noPut, noDelete, prevKv, fragment }: Watcher): number {
  const filters = (noPut ? Flag.NoPut : 0) | (noDelete ? Flag.NoDelete : 0);
  return filters | (prevKv ? Flag.PrevKv : 0) | (fragment ? Flag.Fragment : 0);
}

function bundleKey(watcher: Watcher): number {
  return watcher.stream.serial * FLAG_COMBINATIONS + flagsOf(watcher);
}
