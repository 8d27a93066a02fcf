/**
 * Entries on their way from the leaves of one file into a commit of another. Memory and objects serve one batch after
 * the other: new ones would be alive at each scavenge, which copies them while the event loop waits
 * (docs/internals/tuning.md).
 */
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import type { NodePage } from "../../../codec/bolt/node-page.ts";
import type { LazyEntry } from "../../../core/mvcc/backend.ts";
import { copyRange, type TreeOps } from "../tree/tree-ops.ts";

/** Key and value lie side by side, as in a leaf. */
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
  /** Of keys and values. */
  bytes = 0;
  /** Those from `count` on are spare. */
  readonly #entries: CopiedEntry[] = [];
  #memory: Uint8Array = EMPTY_BYTES;
  #used = 0;

  /** Copies entries from..to of a leaf, at least one. Their keys follow those that are here. */
  add(leaf: NodePage, from: number, to: number): void {
    let start = leaf.keyStart(from);
    let end = start;
    // The format allows the data of a leaf in any order.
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

  /** Empties the batch. What it had is good until the next {@link add}. */
  take(): TreeOps {
    const entries = this.#entries.slice(0, this.count);
    this.count = 0;
    this.bytes = 0;
    this.#used = 0;
    return { keys: entries, values: entries };
  }

  /** Returns where the copy starts. When the memory grows, earlier entries stay in the old one. */
  #copy(from: Uint8Array, start: number, length: number): number {
    const at = this.#used;
    if (at + length > this.#memory.length)
      this.#memory = new Uint8Array(Math.max(at + length, 2 * this.#memory.length));
    this.#used = copyRange(this.#memory, at, from, start, length);
    return at;
  }
}
