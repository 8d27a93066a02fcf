/**
 * A queue in which parties take turns, each with its own items in order (fair queueing, RFC 970). An item is in it once
 * at most.
 */
import { TransientMap } from "./transient-map.ts";

export class FairQueue<T> {
  /** In the order of their turns. None is empty. */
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

  /** Nothing happens when it is not in the queue. */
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
   * Makes room for an item of `party`: takes the oldest one of whoever has most, unless that would leave it with fewer
   * than `party`.
   */
  displaceFor(party: string): T | undefined {
    let most = (this.#parties.get(party)?.size ?? 0) + 1;
    let greediest: TransientMap<T, true> | undefined;
    for (const other of this.#parties.keys()) {
      const items = this.#parties.get(other)!;
      if (items.size <= most) continue;
      most = items.size;
      greediest = items;
    }
    // It has two or more, and so keeps its turn.
    return greediest && this.#takeOldest(greediest);
  }

  #takeOldest(items: TransientMap<T, true>): T {
    this.#size--;
    return items.shift()![0];
  }
}
