/**
 * A batch of entries that defragmentation copies from the leaves of one file into a commit of another. Its memory and
 * objects are reused from batch to batch. New ones would be live at each V8 scavenge, which blocks the event loop while
 * it copies them (docs/internals/tuning.md).
 */
import { EMPTY_BYTES } from "../../../../base/bytes.ts";
import type { LazyEntry } from "../../../state/mvcc/backend.ts";
import type { NodePage } from "../format/node-page.ts";
import { copyRange, type TreeOps } from "../tree/tree-ops.ts";

/** An entry whose key and value are adjacent in memory, as in a leaf. */
class CopiedEntry implements LazyEntry {
  memory: Uint8Array = EMPTY_BYTES;
  start = 0;
  keyBytes = 0;
  valueBytes = 0;

  writeKey(into: Uint8Array, at: number): void {
    copyRange(into, at, this.memory, this.start, this.keyBytes);
  }

  writeValue(into: Uint8Array, at: number): void {
    copyRange(into, at, this.memory, this.start + this.keyBytes, this.valueBytes);
  }
}

export class CopyBatch {
  count = 0;
  /** The total size of the keys and values. */
  bytes = 0;
  /** The entries from index `count` on are unused and kept for reuse. */
  readonly #entries: CopiedEntry[] = [];
  #memory: Uint8Array = EMPTY_BYTES;
  #used = 0;

  /**
   * Copies the leaf's entries from index `from` up to `to`, at least one. Their keys must sort after those in the
   * batch.
   */
  add(leaf: NodePage, from: number, to: number): void {
    let start = leaf.keyStart(from);
    let end = start;
    // The bbolt format allows a leaf's data to be stored in any order.
    for (let i = from; i < to; i++) {
      start = Math.min(start, leaf.keyStart(i));
      end = Math.max(end, leaf.keyStart(i) + leaf.dataSize(i));
    }
    const distance = this.#copy(leaf.bytes, start, end - start) - start;
    for (let i = from; i < to; i++) {
      const entry = (this.#entries[this.count++] ??= new CopiedEntry());
      entry.memory = this.#memory;
      entry.start = leaf.keyStart(i) + distance;
      entry.keyBytes = leaf.keyLength(i);
      entry.valueBytes = leaf.dataSize(i) - entry.keyBytes;
      this.bytes += leaf.dataSize(i);
    }
  }

  /** Returns the entries and empties the batch. They are valid until the next {@link add}. */
  take(): TreeOps {
    const entries = this.#entries.slice(0, this.count);
    this.count = 0;
    this.bytes = 0;
    this.#used = 0;
    return { keys: entries, values: entries };
  }

  /**
   * Copies the bytes and returns their offset. If the buffer has to grow, earlier entries keep using the old buffer.
   */
  #copy(from: Uint8Array, start: number, length: number): number {
    const at = this.#used;
    if (at + length > this.#memory.length)
      this.#memory = new Uint8Array(Math.max(at + length, 2 * this.#memory.length));
    this.#used = copyRange(this.#memory, at, from, start, length);
    return at;
  }
}
