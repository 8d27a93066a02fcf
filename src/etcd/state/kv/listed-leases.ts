/**
 * The leases of the keys in a large keys-only range, by each key's position in the range. A key without a lease takes
 * no memory here.
 */
import type { SpareMemory } from "../../../base/memory/spare-memory.ts";
import { setWord, signedWord, wordHigh, wordLow } from "../../../base/proto/word.ts";
import { Column } from "./column.ts";

export class ListedLeases {
  /** Exposed so that `LargeRangeHits` can measure and free the columns. */
  readonly columns: readonly Column[];
  readonly #positions: Column;
  readonly #lows: Column;
  readonly #highs: Column;
  /**
   * The index in the columns after that of the last lookup. It is tried first, because most responses are written in
   * key order.
   */
  #nextRow = 0;

  constructor(memory: SpareMemory) {
    this.#positions = new Column(32, memory);
    this.#lows = new Column(32, memory);
    this.#highs = new Column(32, memory);
    this.columns = [this.#positions, this.#lows, this.#highs];
  }

  /** Records the lease of the key at `position`. Positions must be added in ascending order. */
  add(position: number, lease: bigint): void {
    setWord(lease);
    this.#positions.push(position);
    this.#lows.push(wordLow());
    this.#highs.push(wordHigh());
  }

  /** Returns the lease at `position`, or 0n if none was added. */
  get(position: number): bigint {
    const row = this.#rowOf(position);
    return row < 0 ? 0n : signedWord(this.#lows.get(row), this.#highs.get(row));
  }

  /** Replaces the lease at a position that was already added. */
  set(position: number, lease: bigint): void {
    const row = this.#rowOf(position);
    setWord(lease);
    this.#lows.set(row, wordLow());
    this.#highs.set(row, wordHigh());
  }

  #rowOf(position: number): number {
    const positions = this.#positions;
    if (this.#nextRow < positions.length && positions.get(this.#nextRow) === position) return this.#nextRow++;
    let low = 0;
    let high = positions.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      const found = positions.get(middle);
      if (found === position) {
        this.#nextRow = middle + 1;
        return middle;
      }
      if (found < position) low = middle + 1;
      else high = middle;
    }
    return -1;
  }
}
