/**
 * Finds the watchers of a key, using a Map for single keys and an interval tree for ranges and very long keys. Watchers
 * of the same key or range form a group (`watcher-group.ts`). A watcher is in at most one index at a time.
 */
import { assert } from "../../../base/assert.ts";
import { isLongKey } from "../mvcc/long-keys.ts";
import { IntervalTree } from "./interval-tree.ts";
import type { Watcher } from "./watcher.ts";
import { WatcherBundle, WatcherGroup } from "./watcher-group.ts";

export class WatcherIndex {
  readonly byKey: Map<string, WatcherGroup> = new Map();
  readonly ranges: IntervalTree<WatcherGroup>;
  /** If set, newly created groups are appended to this array. */
  newGroups: WatcherGroup[] | undefined;
  #size = 0;

  /** `secret` is the random seed of the {@link IntervalTree}. */
  constructor(secret?: number) {
    this.ranges = new IntervalTree(secret);
  }

  /** Number of watchers. */
  get size(): number {
    return this.#size;
  }

  /** `nextRevision` is the revision of the next change that will be looked up in the index. */
  add(watcher: Watcher, nextRevision: number): void {
    assert(watcher.bundle === undefined, "watcher is in an index already");
    const { key } = watcher;
    const end = watcher.end ?? (isLongKey(key) ? `${key}\0` : undefined);
    let group = end === undefined ? this.byKey.get(key) : this.ranges.find(key, end);
    if (group === undefined) {
      group = new WatcherGroup(key, end);
      this.newGroups?.push(group);
      if (end === undefined) this.byKey.set(key, group);
      else this.ranges.insert(key, end, group);
    }
    group.add(watcher, nextRevision);
    this.#size++;
  }

  remove(watcher: Watcher): void {
    const { bundle } = watcher;
    assert(bundle instanceof WatcherBundle, "watcher is in no index");
    const { group } = bundle;
    group.remove(watcher, bundle);
    this.#size--;
    if (group.bundles.length > 0) return;
    if (group.end === undefined) this.byKey.delete(group.key);
    else this.ranges.remove(group.key, group.end);
  }

  /** Whether any watcher matches the key. */
  has(key: string): boolean {
    return this.byKey.has(key) || (this.ranges.size > 0 && this.ranges.covers(key));
  }

  /** Appends the groups whose watchers watch the key. */
  groupsOf(key: string, into: WatcherGroup[]): void {
    const group = this.byKey.get(key);
    if (group !== undefined) into.push(group);
    if (this.ranges.size > 0) this.ranges.stab(key, into);
  }
}
