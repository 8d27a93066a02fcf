/** A queue in which parties take turns, each with its own items in order (fair queueing, RFC 970). An item is in it once at most. */

export class FairQueue<T> {
  /** In the order of their turns. None is empty. */
  readonly #parties: Map<string, Set<T>> = new Map();
  #size = 0;

  get size(): number {
    return this.#size;
  }

  add(party: string, item: T): void {
    this.#parties.set(party, (this.#parties.get(party) ?? new Set<T>()).add(item));
    this.#size++;
  }

  /** Nothing happens when it is not in the queue. */
  delete(party: string, item: T): void {
    const items = this.#parties.get(party);
    if (items === undefined || !items.delete(item)) return;
    this.#size--;
    if (items.size === 0) this.#parties.delete(party);
  }

  /** Takes the oldest item of the party whose turn it is. */
  shift(): T | undefined {
    for (const [party, items] of this.#parties) {
      this.#parties.delete(party);
      this.#parties.set(party, items);
      return this.#takeOldest(party, items);
    }
    return undefined;
  }

  /** Makes room for an item of `party`: takes the oldest one of whoever has most, unless that would leave it with fewer than `party`. */
  displaceFor(party: string): T | undefined {
    let most = (this.#parties.get(party)?.size ?? 0) + 1;
    let greediest: string | undefined;
    for (const [other, { size }] of this.#parties) {
      if (size <= most) continue;
      most = size;
      greediest = other;
    }
    return greediest === undefined ? undefined : this.#takeOldest(greediest, this.#parties.get(greediest)!);
  }

  #takeOldest(party: string, [oldest]: Set<T>): T | undefined {
    this.delete(party, oldest!);
    return oldest;
  }
}
