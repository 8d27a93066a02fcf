/**
 * Every version in a database's `key` bucket, sorted by key and then by revision. A member's own index cannot serve
 * here: it has no sizes, and pays for being writable. This one takes the key and about 50 bytes for each version.
 *
 *   row      0    1    2    3          as added, in order of revision
 *   key      b    a    b    a
 *   order    1    3    0    2          rows by key
 *   starts   0         2         4     where in `order` the rows of each key begin
 */
import { latin1 } from "../../base/bytes.ts";
import type { KeySpan } from "./key-span.ts";

/** In place of a value's length. */
export const DELETION = -1;

const COLUMNS = 3;
const CHUNK_ROWS = 1 << 14;

export class VersionIndex {
  /** By row, as latin1 text, which sorts as the bytes do. */
  readonly #keys: string[] = [];
  /** Revision, sub-revision and value length of each row. Chunks grow without a copy. */
  readonly #chunks: Float64Array[] = [];
  #order = new Uint32Array(0);
  #starts = new Uint32Array(1);

  add(key: string, numbers: readonly [revision: number, subRevision: number, valueBytes: number]): void {
    const offset = this.#keys.length % CHUNK_ROWS;
    if (offset === 0) this.#chunks.push(new Float64Array(CHUNK_ROWS * COLUMNS));
    this.#chunks.at(-1)!.set(numbers, offset * COLUMNS);
    this.#keys.push(key);
  }

  /** Call once, after the last {@link add}. */
  sort(): void {
    const keys = this.#keys;
    const order = new Uint32Array(keys.length).map((_, row) => row);
    order.sort((a, b) => (keys[a] === keys[b] ? a - b : keys[a]! < keys[b]! ? -1 : 1));
    const starts = new Uint32Array(keys.length + 1);
    let count = 0;
    for (let at = 1; at <= keys.length; at++) {
      if (at === keys.length || keys[order[at]!] !== keys[order[at - 1]!]) starts[++count] = at;
    }
    this.#order = order;
    this.#starts = starts.subarray(0, count + 1);
  }

  get lastRevision(): number {
    return this.#keys.length === 0 ? 0 : this.revision(this.#keys.length - 1);
  }

  /** The keys of a span have the ranks from `start` up to, but not including, `end`. */
  ranks({ from, to }: KeySpan): { start: number; end: number } {
    // No real key is empty.
    return {
      start: this.#rankOf(latin1(from) || "\0"),
      end: to === undefined ? this.#starts.length - 1 : this.#rankOf(latin1(to)),
    };
  }

  /** A key's versions up to a revision, oldest first. */
  rows(rank: number, revision: number): Uint32Array {
    return this.#order.subarray(this.#starts[rank], this.#endAt(rank, revision));
  }

  /** A key's version at a revision; undefined if it does not exist then. */
  liveRow(rank: number, revision: number): number | undefined {
    const end = this.#endAt(rank, revision);
    if (end === this.#starts[rank]) return undefined;
    const row = this.#order[end - 1]!;
    return this.valueBytes(row) === DELETION ? undefined : row;
  }

  key(row: number): string {
    return this.#keys[row]!;
  }

  revision(row: number): number {
    return this.#number(row, 0);
  }

  subRevision(row: number): number {
    return this.#number(row, 1);
  }

  valueBytes(row: number): number {
    return this.#number(row, 2);
  }

  #number(row: number, column: number): number {
    return this.#chunks[Math.floor(row / CHUNK_ROWS)]![(row % CHUNK_ROWS) * COLUMNS + column]!;
  }

  #endAt(rank: number, revision: number): number {
    let end = this.#starts[rank + 1]!;
    while (end > this.#starts[rank]! && this.revision(this.#order[end - 1]!) > revision) end--;
    return end;
  }

  /** Of the first key that is not below this one. */
  #rankOf(key: string): number {
    let low = 0;
    for (let high = this.#starts.length - 1; low < high; ) {
      const middle = (low + high) >>> 1;
      if (this.key(this.#order[this.#starts[middle]!]!) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
