/**
 * A Set for short-lived items, such as calls in progress. It avoids the garbage collection problem described in
 * `transient-map.ts`.
 */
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

  /** Empties the set and returns its items, oldest first. */
  takeAll(): Item[] {
    const all = [...this];
    this.#items.clear();
    return all;
  }

  /**
   * Iterates over the items, oldest first. Items deleted during the iteration are skipped. Items added during it may be
   * skipped too.
   */
  [Symbol.iterator](): IterableIterator<Item> {
    return this.#items.keys();
  }
}
