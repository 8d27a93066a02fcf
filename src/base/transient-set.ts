/**
 * A set for items that come and go all the time, such as calls. V8 gives a Set a new table again and again, and each table that it gave up keeps its items and
 * points to the next. Once one is in the old generation, young collections keep every item that ever comes later, until the whole heap is collected. So the Set is
 * replaced now and then, which ends that chain. `IdTable` is quicker where items have ids.
 */

/** Deletions between two replacements, beyond the size: that pays for the copy. */
const DELETIONS_MIN = 64;

export class TransientSet<Item> implements Iterable<Item> {
  #items: Set<Item> = new Set();
  #deletions = 0;

  get size(): number {
    return this.#items.size;
  }

  add(item: Item): void {
    this.#items.add(item);
  }

  delete(item: Item): void {
    if (!this.#items.delete(item) || ++this.#deletions < DELETIONS_MIN + this.#items.size) return;
    this.#items = new Set(this.#items);
    this.#deletions = 0;
  }

  /** Empties the set. Returns what it held, oldest first. */
  takeAll(): Item[] {
    const all = [...this.#items];
    this.#items = new Set();
    return all;
  }

  /** Oldest first. Items that are deleted meanwhile are left out; those that are added meanwhile may be. */
  *[Symbol.iterator](): IterableIterator<Item> {
    for (const item of this.#items) if (this.#items.has(item)) yield item;
  }
}
