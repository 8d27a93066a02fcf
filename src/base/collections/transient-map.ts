/**
 * A map for keys that come and go all the time, such as calls. V8 gives a Map a new table again and again, and each
 * table that it gave up keeps its entries and points to the next. Once one is in the old generation, young collections
 * keep every entry that ever comes later, until the whole heap is collected. So the Map is replaced now and then, which
 * ends that chain. `IdTable` is quicker where items have ids.
 */

/** Deletions between two replacements, beyond the size: that pays for the copy. */
const DELETIONS_MIN = 64;

export class TransientMap<Key, Value> {
  #entries: Map<Key, Value> = new Map();
  #deletions = 0;
  /**
   * Where the last shift ended. A new iterator would step over all that was deleted: 4 s for shifting 100,000 entries.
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
    // It would keep the table in which it stands, with the entries that were there.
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

  /** Oldest first. Keys that are deleted meanwhile are left out; those that are added meanwhile may be. */
  *keys(): IterableIterator<Key> {
    for (const key of this.#entries.keys()) if (this.#entries.has(key)) yield key;
  }
}
