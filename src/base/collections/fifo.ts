/**
 * First in, first out. `Array.shift` moves all other elements of a long array, and an index into one keeps what was
 * taken.
 */
export class Fifo<Item> {
  #newer: Item[];
  /** The last one is next. */
  #older: Item[];

  constructor() {
    this.#newer = [];
    this.#older = [];
  }

  get length(): number {
    return this.#newer.length + this.#older.length;
  }

  /** The item that `shift` would take. */
  peek(): Item | undefined {
    return this.#older.length > 0 ? this.#older.at(-1) : this.#newer[0];
  }

  push(item: Item): void {
    this.#newer.push(item);
  }

  /** Takes the item that has waited longest; undefined when there is none. */
  shift(): Item | undefined {
    if (this.#older.length === 0) {
      this.#older = this.#newer.reverse();
      this.#newer = [];
    }
    return this.#older.pop();
  }
}
