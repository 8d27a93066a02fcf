/**
 * A read-only index of every version in a database's `key` bucket, sorted by key and then by revision. The member's own
 * key index is unsuitable here: it stores no sizes, and being writable costs overhead. This index uses the key plus
 * about 50 bytes per version. A row is one version, and a key's rank is its position among the sorted distinct keys.
 *
 *   row      0    1    2    3          as added, in order of revision
 *   key      b    a    b    a
 *   order    1    3    0    2          rows sorted by key
 *   starts   0         2         4     where in `order` the rows of each key start
 */
import { latin1 } from "../../../base/bytes.ts";
import type { KeySpan } from "./key-span.ts";

/** Stored in place of the value length to mark a deletion. */
export const DELETION = -1;

const COLUMNS = 3;
const CHUNK_ROWS = 1 << 14;

export class VersionIndex {
  /** The key of each row, as a latin1 string, which sorts in byte order. */
  readonly #keys: string[] = [];
  /**
   * The revision, sub-revision and value length of each row. They are stored in fixed-size chunks, so that growing
   * needs no copy.
   */
  readonly #chunks: Float64Array[] = [];
  #order = new Uint32Array(0);
  #starts = new Uint32Array(1);

  add(key: string, numbers: readonly [revision: number, subRevision: number, valueBytes: number]): void {
    const offset = this.#keys.length % CHUNK_ROWS;
    if (offset === 0) this.#chunks.push(new Float64Array(CHUNK_ROWS * COLUMNS));
    this.#chunks.at(-1)!.set(numbers, offset * COLUMNS);
    this.#keys.push(key);
  }

  /** Sorts the rows by key. Call it once, after the last {@link add}. */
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

  /** Returns the ranks (positions in key order) of the span's keys, from `start` up to but not including `end`. */
  ranks({ from, to }: KeySpan): { start: number; end: number } {
    // Skip records with an empty key, which are not real keys.
    return {
      start: this.#rankOf(latin1(from) || "\0"),
      end: to === undefined ? this.#starts.length - 1 : this.#rankOf(latin1(to)),
    };
  }

  /** Returns the rows of a key's versions up to a revision, oldest first. */
  rows(rank: number, revision: number): Uint32Array {
    return this.#order.subarray(this.#starts[rank], this.#endAt(rank, revision));
  }

  /** Returns the row of a key's version at a revision, or undefined if the key did not exist at that revision. */
  liveRow(rank: number, revision: number): number | undefined {
    const end = this.#endAt(rank, revision);
    if (end === this.#starts[rank]) return undefined;
    const row = this.#order[end - 1]!;
    return this.valueBytes(row) === DELETION ? undefined : row;
  }

  /** Returns the first row after a revision, or the number of rows. */
  rowAfter(revision: number): number {
    let low = 0;
    for (let high = this.#keys.length; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.revision(middle) <= revision) low = middle + 1;
      else high = middle;
    }
    return low;
  }

  /** Returns the row of the version that a row replaced, or undefined if that is a deletion or is not stored. */
  previousRow(row: number): number | undefined {
    const rank = this.#rankOf(this.key(row));
    const first = this.#starts[rank]!;
    let low = first;
    for (let high = this.#starts[rank + 1]!; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.#order[middle]! < row) low = middle + 1;
      else high = middle;
    }
    const previous = low === first ? undefined : this.#order[low - 1]!;
    return previous === undefined || this.valueBytes(previous) === DELETION ? undefined : previous;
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

  /** Returns the rank (position in key order) of the first key that is greater than or equal to `key`. */
  #rankOf(key: string): number {
    let low = 0;
    for (let high = this.#starts.length - 1; low < high;) {
      const middle = (low + high) >>> 1;
      if (this.key(this.#order[this.#starts[middle]!]!) < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}
