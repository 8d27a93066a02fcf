/**
 * A round-robin queue (fair queueing, RFC 970). Each party, such as a client, has its own FIFO of items, and the
 * parties take turns. An item must not be added twice.
 */
import { TransientMap } from "./transient-map.ts";

export class FairQueue<T> {
  /** Each party's items, with the parties in round-robin order. A party without items is removed. */
  readonly #parties: TransientMap<string, TransientMap<T, true>> = new TransientMap();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(party: string, item: T): void {
    const items = this.#parties.get(party) ?? new TransientMap<T, true>();
    items.set(item, true);
    this.#parties.set(party, items);
    this.#size++;
  }

  /** Removes an item. Does nothing if it is not in the queue. */
  delete(party: string, item: T): void {
    const items = this.#parties.get(party);
    if (items?.take(item) === undefined) return;
    this.#size--;
    if (items.size === 0) this.#parties.take(party);
  }

  /** Takes the oldest item of the party whose turn it is. */
  shift(): T | undefined {
    const first = this.#parties.shift();
    if (first === undefined) return undefined;
    const [party, items] = first;
    if (items.size > 1) this.#parties.set(party, items);
    return this.#takeOldest(items);
  }

  /**
   * Evicts an item so that `party` can add one: removes and returns the oldest item of the party with the most items.
   * Returns undefined if that party would then have fewer items than `party`.
   */
  evictFor(party: string): T | undefined {
    let most = (this.#parties.get(party)?.size ?? 0) + 1;
    let longest: TransientMap<T, true> | undefined;
    for (const other of this.#parties.keys()) {
      const items = this.#parties.get(other)!;
      if (items.size <= most) continue;
      most = items.size;
      longest = items;
    }
    // The evicted party has at least two items, so it stays in the rotation.
    return longest && this.#takeOldest(longest);
  }

  #takeOldest(items: TransientMap<T, true>): T {
    this.#size--;
    return items.shift()![0];
  }
}
