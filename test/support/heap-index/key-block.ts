/**
 * A block of neighbouring keys in the index (`ordered-keys.ts`). New keys are appended, and sorted only when a caller
 * needs the order:
 *
 *   add(d) add(b)   [a c e | d b]   unordered 2
 *   inOrder()       [a b c d e]     unordered 0
 *
 * A binary search for one position reads eight entries and their keys from all over the heap, with a cache miss for
 * each. Sorting reads each entry once.
 */
import type { KeyEntry } from "./key-entry.ts";

/** Up to this many new entries, a binary search for each takes fewer comparisons than sorting the block. */
const SEARCHED_MAX = 16;

export class KeyBlock {
  /** Entries whose key exists now. */
  live: number;
  /** Revision of the last creation or deletion of a key in this block. */
  changedAt: number;
  readonly #entries: KeyEntry[];
  #unordered: number;
  /**
   * Caches the last count at a past revision, with that revision: all pages of a list request the same one. No key
   * exists at revision 0.
   */
  #pastCount: number;
  #pastRevision: number;

  /** `entries`: in order; the block owns the array. */
  constructor(entries: KeyEntry[], live: number, changedAt: number) {
    this.live = live;
    this.changedAt = changedAt;
    this.#entries = entries;
    this.#unordered = 0;
    this.#pastCount = 0;
    this.#pastRevision = 0;
  }

  get size(): number {
    return this.#entries.length;
  }

  /** Entries that {@link inOrder} has yet to move. */
  get unordered(): number {
    return this.#unordered;
  }

  /** Whether {@link countAt} need not look at the entries. */
  knowsCountAt(revision: number): boolean {
    return this.changedAt <= revision || this.#pastRevision === revision;
  }

  /** Keys that exist at a revision that is not compacted. */
  countAt(revision: number): number {
    if (this.changedAt <= revision) return this.live;
    if (this.#pastRevision !== revision) {
      this.#pastRevision = revision;
      this.#pastCount = 0;
      for (const entry of this.#entries) if (entry.existsAt(revision)) this.#pastCount++;
    }
    return this.#pastCount;
  }

  /** The key must not be in the block yet. */
  add(entry: KeyEntry): void {
    this.#entries.push(entry);
    this.#unordered++;
  }

  /** The block's own array, in key order until the next {@link add}. The caller may take entries out. */
  inOrder(): KeyEntry[] {
    const entries = this.#entries;
    if (this.#unordered > SEARCHED_MAX) entries.sort(byKey);
    else if (this.#unordered > 0) {
      for (const entry of entries.splice(-this.#unordered)) entries.splice(lowerBound(entries, entry.key), 0, entry);
    }
    this.#unordered = 0;
    return entries;
  }

  /** Position in {@link inOrder} of the first entry at or after the key. */
  lowerBound(key: string): number {
    return lowerBound(this.inOrder(), key);
  }

  /** Moves the upper half of the keys to a new block. */
  split(): KeyBlock {
    const upper = this.inOrder().splice(this.size >>> 1);
    let upperLive = 0;
    for (const moved of upper) if (moved.isLive) upperLive++;
    this.live -= upperLive;
    this.#pastCount = 0;
    this.#pastRevision = 0;
    return new KeyBlock(upper, upperLive, this.changedAt);
  }
}

function byKey(a: KeyEntry, b: KeyEntry): number {
  return a.key < b.key ? -1 : 1;
}

function lowerBound(entries: readonly KeyEntry[], key: string): number {
  let low = 0;
  let high = entries.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (entries[middle]!.key < key) low = middle + 1;
    else high = middle;
  }
  return low;
}
