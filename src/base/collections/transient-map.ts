/**
 * A Map for short-lived entries, such as calls in progress. As entries are added and deleted, V8 keeps reallocating a
 * Map's table, and each discarded table keeps its entries and points to the next. Once one of them is in the old
 * generation, minor collections retain all later entries until the next full collection. So this class periodically
 * replaces its Map, which breaks that chain. `IdTable` is faster for items with integer ids.
 */

/** The Map is replaced after this many deletions plus its size, which amortizes the cost of the copy. */
const DELETIONS_MIN = 64;

export class TransientMap<Key, Value> {
  #entries: Map<Key, Value> = new Map();
  #deletions = 0;
  /**
   * The iterator that `shift` reuses. A new iterator would have to skip all deleted entries, which takes 4 s when
   * shifting 100,000 entries.
   */
  #front: Iterator<[Key, Value]> | undefined;

  get size(): number {
    return this.#entries.size;
  }

  get(key: Key): Value | undefined {
    return this.#entries.get(key);
  }

  set(key: Key, value: Value): void {
    this.#entries.set(key, value);
  }

  /** Deletes an entry; returns its value. */
  take(key: Key): Value | undefined {
    const value = this.#entries.get(key);
    if (this.#entries.delete(key) && ++this.#deletions >= DELETIONS_MIN + this.#entries.size) {
      this.#entries = new Map(this.#entries);
      this.#deletions = 0;
      this.#front = undefined;
    }
    // Drop the iterator, because it would keep its table and that table's old entries alive.
    if (this.#entries.size === 0) this.#front = undefined;
    return value;
  }

  /** Deletes the oldest entry, and returns it. */
  shift(): [Key, Value] | undefined {
    if (this.#entries.size === 0) return undefined;
    this.#front ??= this.#entries.entries();
    const oldest: [Key, Value] = this.#front.next().value;
    this.take(oldest[0]);
    return oldest;
  }

  clear(): void {
    this.#entries = new Map();
    this.#front = undefined;
  }

  /**
   * Iterates over the keys, oldest first. Keys deleted during the iteration are skipped. Keys added during it may be
   * skipped too.
   */
  *keys(): IterableIterator<Key> {
    for (const key of this.#entries.keys()) if (this.#entries.has(key)) yield key;
  }
}
