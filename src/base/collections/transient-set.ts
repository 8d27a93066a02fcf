/** A set for items that come and go all the time, such as calls: see `transient-map.ts`. */
import { TransientMap } from "./transient-map.ts";

export class TransientSet<Item> implements Iterable<Item> {
  readonly #items: TransientMap<Item, true> = new TransientMap();

  get size(): number {
    return this.#items.size;
  }

  add(item: Item): void {
    this.#items.set(item, true);
  }

  delete(item: Item): void {
    this.#items.take(item);
  }

  /** Empties the set. Returns what it held, oldest first. */
  takeAll(): Item[] {
    const all = [...this];
    this.#items.clear();
    return all;
  }

  /** Oldest first. Items that are deleted meanwhile are left out; those that are added meanwhile may be. */
  [Symbol.iterator](): IterableIterator<Item> {
    return this.#items.keys();
  }
}
