/**
 * Buffers the revisions that the startup scan (`store-restore.ts`) has read but not yet inserted into the index. They
 * are drained in key order, so that an index block receives many of them while it is in the CPU cache. In database
 * order, almost every revision of scattered keys would cause several cache misses. Each buffered row has this layout:
 *
 *   offset 0  main, sub, created, version   f64 each
 *         32  stored bytes, key length      u32 each
 *         40  key
 */
import { latin1Between } from "../../../base/bytes.ts";
import type { KeyRevision } from "./block-revisions.ts";
import { FoundRevision } from "./key-entry.ts";

export const BATCH_REVISIONS_MAX: number = 2 ** 18;
const KEY_AT = 40;
/** Key bytes reserved per row. A batch with longer keys fills up before reaching its row capacity. */
const USUAL_KEY_BYTES = 64;
const WORD_BYTES = 4;
/**
 * A rank is a sort key that packs four bytes of the key, the number of key bytes left, and the row number. The number
 * of bytes left is capped at this value, which means that the key continues past those four bytes.
 */
const KEY_CONTINUES = WORD_BYTES + 1;
const LENGTHS = 8;
/** Below this many ranks, insertion sort is faster than the native sort. */
const NATIVE_SORT_MIN = 16;

export type RevisionVisitor = (key: string, revision: Readonly<KeyRevision>, storedBytes: number) => void;

export class RevisionBatch {
  readonly capacity: number;
  readonly #bytes: Uint8Array;
  readonly #view: DataView;
  /** The byte offset of each row. */
  readonly #starts: Int32Array;
  /** The 53-bit sort key of the row at each position of the sorted order. */
  readonly #ranks: Float64Array;
  #size = 0;
  #usedBytes = 0;

  /** `capacity` is the number of revisions, at most {@link BATCH_REVISIONS_MAX}. Each takes 116 bytes. */
  constructor(capacity: number) {
    this.capacity = capacity;
    this.#bytes = new Uint8Array(capacity * (KEY_AT + USUAL_KEY_BYTES));
    this.#view = new DataView(this.#bytes.buffer);
    this.#starts = new Int32Array(capacity);
    this.#ranks = new Float64Array(capacity);
  }

  /** Copies a revision. False if there is no space for it. */
  add(key: Uint8Array, revision: Readonly<KeyRevision>, storedBytes: number): boolean {
    const at = this.#usedBytes;
    const end = at + KEY_AT + key.length;
    if (this.#size === this.capacity || end > this.#bytes.length) return false;
    const view = this.#view;
    view.setFloat64(at, revision.main, true);
    view.setFloat64(at + 8, revision.sub, true);
    view.setFloat64(at + 16, revision.created, true);
    view.setFloat64(at + 24, revision.version, true);
    view.setUint32(at + 32, storedBytes, true);
    view.setUint32(at + 36, key.length, true);
    this.#bytes.set(key, at + KEY_AT);
    this.#ranks[this.#size] = this.#size;
    this.#starts[this.#size++] = at;
    this.#usedBytes = end;
    return true;
  }

  /** Visits and removes all revisions in key order. Revisions of the same key keep their insertion order. */
  drain(visit: RevisionVisitor): void {
    this.#sort();
    const view = this.#view;
    const revision = new FoundRevision();
    for (let position = 0; position < this.#size; position++) {
      const at = this.#starts[rowOf(this.#ranks[position]!)]!;
      revision.main = view.getFloat64(at, true);
      revision.sub = view.getFloat64(at + 8, true);
      revision.created = view.getFloat64(at + 16, true);
      revision.version = view.getFloat64(at + 24, true);
      const key = latin1Between(this.#bytes, at + KEY_AT, at + KEY_AT + view.getUint32(at + 36, true));
      visit(key, revision, view.getUint32(at + 32, true));
    }
    this.#size = 0;
    this.#usedBytes = 0;
  }

  /** Sorts by the first four bytes of the keys, then sorts each run of ties by the next four bytes, and so on. */
  #sort(): void {
    const ranks = this.#ranks;
    const runs = [0, this.#size, 0];
    while (runs.length > 0) {
      const depth = runs.pop()!;
      const end = runs.pop()!;
      const start = runs.pop()!;
      if (!this.#rank(start, end, depth)) sortRange(ranks, start, end);
      for (let first = start, next = start; first < end; first = next) {
        const row = rowOf(ranks[first]!);
        const limit = ranks[first]! - row + BATCH_REVISIONS_MAX;
        while (next < end && ranks[next]! < limit) next++;
        if (next - first > 1 && this.#view.getUint32(this.#starts[row]! + 36, true) > depth + WORD_BYTES)
          runs.push(first, next, depth + WORD_BYTES);
      }
    }
  }

  /**
   * Computes the ranks of positions [start, end) from the four key bytes at offset `depth`. Returns true if they are
   * already sorted.
   */
  #rank(start: number, end: number, depth: number): boolean {
    const ranks = this.#ranks;
    const view = this.#view;
    let isSorted = true;
    let previous = 0;
    for (let position = start; position < end; position++) {
      const row = rowOf(ranks[position]!);
      const at = this.#starts[row]!;
      const left = Math.min(KEY_CONTINUES, view.getUint32(at + 36, true) - depth);
      const wordAt = at + KEY_AT + depth;
      let word = 0;
      if (left >= WORD_BYTES) word = view.getUint32(wordAt);
      else for (let i = 0; i < WORD_BYTES; i++) word = word * 256 + (i < left ? view.getUint8(wordAt + i) : 0);
      const rank = (word * LENGTHS + left) * BATCH_REVISIONS_MAX + row;
      if (rank < previous) isSorted = false;
      previous = ranks[position] = rank;
    }
    return isSorted;
  }
}

function rowOf(rank: number): number {
  return rank & (BATCH_REVISIONS_MAX - 1);
}

function sortRange(numbers: Float64Array, start: number, end: number): void {
  if (end - start >= NATIVE_SORT_MIN) {
    numbers.subarray(start, end).sort();
    return;
  }
  for (let i = start + 1; i < end; i++) {
    const number = numbers[i]!;
    let at = i;
    for (; at > start && numbers[at - 1]! > number; at--) numbers[at] = numbers[at - 1]!;
    numbers[at] = number;
  }
}
