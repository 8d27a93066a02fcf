/**
 * Which of some keys lie in ranges that come and go, in O(log n) for each change and question. A binary indexed tree
 * (Fenwick 1994) over the sorted keys holds +1 where a range begins and -1 where it ends. Keys are latin1 strings.
 */
import { countBelow } from "../../base/collections/sorted-keys.ts";

export class CoveredKeys {
  readonly #keys: readonly string[];
  /** Indexed from 1. */
  readonly #tree: Int32Array;

  constructor(keys: readonly string[]) {
    this.#keys = keys.toSorted();
    this.#tree = new Int32Array(keys.length + 1);
  }

  /** Adds the range [key, end), or takes away one that was added. */
  count(key: string, end: string, change: 1 | -1): void {
    if (end <= key) return;
    this.#addFrom(key, change);
    this.#addFrom(end, -change);
  }

  /** `key` is one of the constructor's. */
  isCovered(key: string): boolean {
    let ranges = 0;
    for (let at = countBelow(this.#keys, key) + 1; at > 0; at -= at & -at) ranges += this.#tree[at]!;
    return ranges > 0;
  }

  #addFrom(key: string, change: number): void {
    for (let at = countBelow(this.#keys, key) + 1; at < this.#tree.length; at += at & -at) this.#tree[at]! += change;
  }
}
