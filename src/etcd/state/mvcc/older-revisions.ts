/**
 * The older revisions (all but the newest) of each key in an index block, as one list per slot (`key-block.ts`), oldest
 * first.
 *
 * Short lists share one table. Each owns a contiguous run of rows whose capacity is a power of two. A list that
 * outgrows its run moves to the end of the table, and a full table is repacked without the gaps:
 *
 *   rows   [. .] [b1 b2] [a1 a2 a3 .]      appending a3 moved list a to the end
 *
 * A long list has its own chunks, which are never copied, because one key may have tens of millions of revisions.
 */
import { NumberRows } from "../../../base/collections/number-rows.ts";
import { OLDER_COUNT, OLDER_START, REVISION_COLUMNS } from "./revision-columns.ts";

const SHORT_ROWS_MAX = 128;
const CHUNK_ROWS = 1024;
/** Heap overhead of the objects that wrap one table. */
const OBJECTS_BYTES = 300;
/** A repacked table gets this many spare rows, or `SPARE_SHARE` of its used rows if that is more. */
const SPARE_ROWS_MIN = 96;
const SPARE_SHARE = 0.75;

export class OlderRevisions {
  readonly #newest: NumberRows;
  #rows: NumberRows = new NumberRows({ columns: REVISION_COLUMNS, capacity: SPARE_ROWS_MIN });
  /** The lists with more than {@link SHORT_ROWS_MAX} revisions, by slot. */
  #long: Map<number, LongList> | undefined = undefined;
  #total = 0;

  /**
   * `newest` is the block's table of newest revisions, with one row per slot. This class maintains its OLDER_ columns.
   */
  constructor(newest: NumberRows) {
    this.#newest = newest;
  }

  get isEmpty(): boolean {
    return this.#total === 0;
  }

  get heldBytes(): number {
    let bytes = OBJECTS_BYTES + this.#rows.heldBytes;
    for (const list of this.#long?.values() ?? []) bytes += OBJECTS_BYTES + list.heldBytes;
    return bytes;
  }

  length(slot: number): number {
    return this.#newest.get(slot, OLDER_COUNT);
  }

  /** Reads one field of the i-th older revision of the key in `slot`. */
  get(slot: number, i: number, column: number): number {
    if (this.length(slot) > SHORT_ROWS_MAX) return this.#long!.get(slot)!.get(i, column);
    return this.#rows.get(this.#start(slot) + i, column);
  }

  /** Appends a copy of the slot's newest revision. */
  push(slot: number): void {
    const length = this.length(slot);
    if (length >= SHORT_ROWS_MAX) {
      if (length === SHORT_ROWS_MAX) this.#makeLong(slot);
      this.#long!.get(slot)!.push(this.#newest, slot);
    } else {
      if (length === capacityFor(length)) {
        this.#reserve(capacityFor(length + 1));
        this.#moveRun(slot, this.#rows, capacityFor(length + 1));
      }
      this.#rows.copyRow(this.#start(slot) + length, this.#newest, slot);
    }
    this.#setLength(slot, length + 1);
  }

  /**
   * Moves the list of another block's slot into an empty slot of this block. The source slot must not be used
   * afterwards.
   */
  adopt(slot: number, source: OlderRevisions, sourceSlot: number): void {
    const length = source.length(sourceSlot);
    if (length > SHORT_ROWS_MAX) {
      (this.#long ??= new Map()).set(slot, source.#long!.get(sourceSlot)!);
    } else {
      const start = this.#newRun(slot, length);
      for (let i = 0; i < length; i++) this.#rows.copyRow(start + i, source.#rows, source.#start(sourceSlot) + i);
    }
    this.#setLength(slot, length);
  }

  dropFirst(slot: number, count: number): void {
    const left = this.length(slot) - count;
    const long = this.#long?.get(slot);
    if (long === undefined) {
      const start = this.#start(slot);
      for (let i = 0; i < left; i++) this.#rows.copyRow(start + i, this.#rows, start + count + i);
    } else if (left > SHORT_ROWS_MAX) {
      long.dropFirst(count);
    } else {
      const start = this.#newRun(slot, left);
      for (let i = 0; i < left; i++)
        for (let column = 0; column < REVISION_COLUMNS; column++)
          this.#rows.set(start + i, column, long.get(count + i, column));
      this.#long!.delete(slot);
    }
    this.#setLength(slot, left);
  }

  /** Frees the rows that {@link dropFirst} has vacated, if they are most of the table. */
  trim(): void {
    if (this.#rows.length + this.#rows.spareRows > 4 * (this.#neededRows() + SPARE_ROWS_MIN)) this.#repack(0);
  }

  #start(slot: number): number {
    return this.#newest.get(slot, OLDER_START);
  }

  #setLength(slot: number, length: number): void {
    this.#total += length - this.length(slot);
    this.#newest.set(slot, OLDER_COUNT, length);
  }

  #makeLong(slot: number): void {
    const long = new LongList();
    for (let i = 0; i < SHORT_ROWS_MAX; i++) long.push(this.#rows, this.#start(slot) + i);
    (this.#long ??= new Map()).set(slot, long);
  }

  /** Allocates a run of rows for a slot that has none. Returns the run's first row. */
  #newRun(slot: number, length: number): number {
    this.#reserve(capacityFor(length));
    this.#newest.set(slot, OLDER_START, this.#rows.extend(capacityFor(length)));
    return this.#start(slot);
  }

  /** Copies a slot's run from `source` to the end of the table. */
  #moveRun(slot: number, source: NumberRows, capacity: number): void {
    const from = this.#start(slot);
    const to = this.#rows.extend(capacity);
    for (let i = this.length(slot) - 1; i >= 0; i--) this.#rows.copyRow(to + i, source, from + i);
    this.#newest.set(slot, OLDER_START, to);
  }

  #reserve(rows: number): void {
    if (this.#rows.spareRows < rows) this.#repack(rows);
  }

  #repack(newRows: number): void {
    const old = this.#rows;
    const needed = this.#neededRows() + newRows;
    const spare = Math.max(SPARE_ROWS_MIN, Math.ceil(needed * SPARE_SHARE));
    this.#rows = new NumberRows({ columns: REVISION_COLUMNS, capacity: needed + spare });
    for (let slot = 0; slot < this.#newest.length; slot++) {
      const capacity = capacityFor(this.length(slot));
      if (capacity > 0) this.#moveRun(slot, old, capacity);
    }
  }

  #neededRows(): number {
    let rows = 0;
    for (let slot = 0; slot < this.#newest.length; slot++) rows += capacityFor(this.length(slot));
    return rows;
  }
}

/** The number of rows that a list of this length owns in the shared table. */
function capacityFor(length: number): number {
  return length === 0 || length > SHORT_ROWS_MAX ? 0 : 1 << (32 - Math.clz32(length - 1));
}

class LongList {
  /** All chunks except the last are full. */
  readonly #chunks: NumberRows[] = [newChunk()];
  /** Dropped rows at the start of the first chunk. */
  #dropped = 0;

  get heldBytes(): number {
    return (this.#chunks.length - 1) * this.#chunks[0]!.heldBytes + this.#chunks.at(-1)!.heldBytes;
  }

  get(i: number, column: number): number {
    const row = this.#dropped + i;
    return this.#chunks[Math.floor(row / CHUNK_ROWS)]!.get(row % CHUNK_ROWS, column);
  }

  push(source: NumberRows, row: number): void {
    const chunks = this.#chunks;
    if (chunks[chunks.length - 1]!.length === CHUNK_ROWS) chunks.push(newChunk());
    const last = chunks[chunks.length - 1]!;
    last.copyRow(last.extend(1), source, row);
  }

  /** Drops the oldest `count` rows. At least one row must remain. */
  dropFirst(count: number): void {
    this.#chunks.splice(0, Math.floor((this.#dropped + count) / CHUNK_ROWS));
    this.#dropped = (this.#dropped + count) % CHUNK_ROWS;
  }
}

function newChunk(): NumberRows {
  return new NumberRows({ columns: REVISION_COLUMNS, capacity: 2 * SHORT_ROWS_MAX, rowsMax: CHUNK_ROWS });
}
