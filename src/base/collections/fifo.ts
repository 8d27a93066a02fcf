/**
 * A FIFO queue built from two stacks. A plain array is worse: `Array.shift` moves all remaining elements of a long
 * array, and a head index keeps the removed items alive.
 */
export class Fifo<Item> {
  #newer: Item[] = [];
  /** The oldest items in reverse order, so that the last element is the next to be removed. */
  #older: Item[] = [];

  get length(): number {
    return this.#newer.length + this.#older.length;
  }

  /** Returns the oldest item without removing it. */
  peek(): Item | undefined {
    return this.#older.length > 0 ? this.#older.at(-1) : this.#newer[0];
  }

  push(item: Item): void {
    this.#newer.push(item);
  }

  /** Removes and returns the oldest item, or undefined if the queue is empty. */
  shift(): Item | undefined {
    if (this.#older.length === 0) {
      this.#older = this.#newer.reverse();
      this.#newer = [];
    }
    return this.#older.pop();
  }
}
