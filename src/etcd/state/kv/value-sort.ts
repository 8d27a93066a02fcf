/**
 * A stable sort by value that reads values on demand instead of keeping them in memory (ADR 0005). Each value is
 * compared with a pivot and summarized in a fixed-length record: which side of the pivot it is on, the offset where it
 * first differs, and a window of its bytes from that offset. Records sort in the same order as their values.
 *
 *   kind: Job, name: x      below, at 6     "Job, nam"     tied: these two are read again in the next round,
 *   kind: Job, name: w      below, at 6     "Job, nam"     with one of them as the pivot and a longer window
 *   kind: Pod, name: a      the pivot
 *   kind: Pod, name: b      above, at 17    "b"
 *
 * So a long common prefix costs no extra round. The sort needs a copy of the pivot plus 37 bytes per value, or 13 bytes
 * per value and up to 8 MiB of longer windows.
 */
import { compareBytes, sharedPrefixLength } from "../../../base/bytes.ts";
import { SlicedSort } from "../../../base/collections/sliced-sort.ts";
import type { RangeSlice } from "./range.ts";

const WINDOW_BYTES_MIN = 16;
/** The window grows by this factor each round, so that even values crafted to defeat every pivot take few rounds. */
const WINDOW_GROWTH = 4;
/** Windows grow only while all windows of a group of tied values fit into this many bytes. */
const WINDOWS_BYTES = 8 << 20;
/** Bytes of records that one slice compares. */
const COMPARED_BYTES = 96 << 10;
/** Number of positions in the sort order that one slice initializes or scans. */
const POSITIONS_PER_SLICE = 1 << 15;
/** Memory per value: its entry in the order array, its tie flag, and two entries in a {@link SlicedSort}. */
const BYTES_PER_VALUE = 13;

export interface SortedValues {
  readonly count: number;
  /** Only the first this many values need to be sorted. */
  readonly wanted: number;
  /** 1 for an ascending order, -1 for a descending one. */
  readonly sign: 1 | -1;
  /** Returns the value at `position`. A view is enough, because the sort does not use it after the next step. */
  valueAt(position: number): Uint8Array;
}

/** Each step reads at most one value, and yields the fraction of one slice's work limit that it used. */
export type SortSteps<Result> = Generator<number, Result, void>;

export class ValueSort {
  /** The sort's steps. The generator returns the values' positions in sorted order. */
  readonly steps: SortSteps<Uint32Array>;
  readonly #values: SortedValues;
  readonly #slice: RangeSlice;
  /** Memory used by the current group's records and pivot. */
  #groupBytes = 0;

  constructor(values: SortedValues, slice: RangeSlice) {
    this.#values = values;
    this.#slice = slice;
    this.steps = values.wanted === 1 ? this.#findFirst() : this.#sort();
  }

  /** Approximate memory used by the sort. */
  get heldBytes(): number {
    return this.#values.count * BYTES_PER_VALUE + this.#groupBytes;
  }

  *#findFirst(): SortSteps<Uint32Array> {
    const { count, sign, valueAt } = this.#values;
    const order = Uint32Array.of(0);
    let first: Uint8Array | undefined;
    for (let position = 0; position < count; position++) {
      const value = valueAt(position);
      if (first === undefined || sign * compareBytes(value, first) < 0) {
        first = new Uint8Array(value);
        order[0] = position;
        this.#groupBytes = value.length;
      }
      yield this.#shareOf(value);
    }
    return order;
  }

  *#sort(): SortSteps<Uint32Array> {
    const { count, wanted } = this.#values;
    const order = new Uint32Array(count);
    // 1 where a value is tied with the next one.
    const ties = new Uint8Array(count).fill(1, 0, -1);
    for (let i = 0; i < count; i++) {
      order[i] = i;
      if ((i + 1) % POSITIONS_PER_SLICE === 0) yield 1;
    }
    const wantedTies = ties.subarray(0, wanted);
    for (let windowBytes = WINDOW_BYTES_MIN; wantedTies.includes(1); windowBytes *= WINDOW_GROWTH) {
      for (let start = wantedTies.indexOf(1); start >= 0;) {
        const end = ties.indexOf(0, start) + 1;
        yield* this.#sortGroup(order.subarray(start, end), ties.subarray(start, end), windowBytes);
        start = wantedTies.indexOf(1, end);
      }
      yield wanted / POSITIONS_PER_SLICE;
    }
    return order;
  }

  /** Sorts a group of tied positions by their records, and marks those that are still tied. */
  *#sortGroup(group: Uint32Array, ties: Uint8Array, windowBytesMax: number): SortSteps<void> {
    const { sign } = this.#values;
    const records = yield* this.#read(group, windowBytesMax);
    const sort = new SlicedSort(group.length, (a, b) => sign * records.compare(a, b));
    const moves = Math.ceil(COMPARED_BYTES / records.recordBytes);
    while (!sort.step(moves)) yield 1;
    const { order } = sort;
    for (let i = 0; i < order.length; i++) {
      ties[i] = i + 1 < order.length && records.areTied(order[i]!, order[i + 1]!) ? 1 : 0;
      order[i] = group[order[i]!]!;
      if ((i + 1) % moves === 0) yield 1;
    }
    group.set(order);
    yield group.length / moves;
  }

  *#read(group: Uint32Array, windowBytesMax: number): SortSteps<Records> {
    const { valueAt } = this.#values;
    const middle = group.length >>> 1;
    const pivot = new Uint8Array(valueAt(group[middle]!));
    const windowBytes = Math.max(WINDOW_BYTES_MIN, Math.min(windowBytesMax, WINDOWS_BYTES / group.length) & ~3);
    const records = new Records(group.length, windowBytes);
    this.#groupBytes = pivot.length + group.length * records.recordBytes;
    yield this.#shareOf(pivot);
    for (let i = 0; i < group.length; i++) {
      const value = i === middle ? pivot : valueAt(group[i]!);
      records.set(i, value, pivot);
      yield this.#shareOf(value);
    }
    return records;
  }

  #shareOf(value: Uint8Array): number {
    return Math.max(1 / this.#slice.keys, value.length / this.#slice.bytes);
  }
}

/**
 * The rank of a value that equals the pivot. The longer a value's common prefix with the pivot, the closer its rank is
 * to this.
 */
const PIVOT_RANK = 2 ** 31;

/**
 * Fixed-length sort records. Each has the rank (u32), the zero-padded window, and the number of bytes in the window
 * (u32, plus one if the value continues). They are big-endian, so that comparing words equals comparing bytes.
 */
class Records {
  readonly recordBytes: number;
  readonly #windowBytes: number;
  readonly #bytes: Uint8Array;
  readonly #words: DataView;

  /** `windowBytes` must be a multiple of four. */
  constructor(count: number, windowBytes: number) {
    this.recordBytes = windowBytes + 8;
    this.#windowBytes = windowBytes;
    this.#bytes = new Uint8Array(count * this.recordBytes);
    this.#words = new DataView(this.#bytes.buffer);
  }

  set(i: number, value: Uint8Array, pivot: Uint8Array): void {
    const at = i * this.recordBytes;
    const shared = sharedPrefixLength(value, pivot);
    const side = Math.sign((value[shared] ?? -1) - (pivot[shared] ?? -1));
    this.#words.setUint32(at, PIVOT_RANK + side * (PIVOT_RANK - 1 - shared));
    this.#bytes.set(value.subarray(shared, shared + this.#windowBytes), at + 4);
    this.#words.setUint32(at + 4 + this.#windowBytes, Math.min(value.length - shared, this.#windowBytes + 1));
  }

  compare(a: number, b: number): number {
    const { recordBytes } = this;
    for (let at = 0; at < recordBytes; at += 4) {
      const left = this.#words.getUint32(a * recordBytes + at);
      const right = this.#words.getUint32(b * recordBytes + at);
      if (left !== right) return left < right ? -1 : 1;
    }
    return 0;
  }

  /** True if two records are equal but their values continue past the window, so that the values may still differ. */
  areTied(a: number, b: number): boolean {
    return this.#words.getUint32((a + 1) * this.recordBytes - 4) > this.#windowBytes && this.compare(a, b) === 0;
  }
}
