/**
 * The changes of a write that spans several turns (`staged-write.ts`), by sub revision. A deletion takes one byte: its
 * key's slot in an index block, which identifies that key forever (`key-block.ts`). With one object each, two million
 * deletions took 230 MB of heap.
 *
 *   sub revision   0       1  2  3     4  5
 *   sources        [put]   [block A]   [block B]
 *   starts         0       1           4
 *   slots          -       7  2  9     0  1
 */
import { lastAtOrBelow, type Sequence } from "../../../base/collections/sequence.ts";
import type { LazyEntry } from "./backend.ts";
import { KeyBlock } from "./key-block.ts";
import { Tombstone } from "./tombstone.ts";
import type { WatchEvent } from "./watch-event.ts";

export type StagedChange = WatchEvent & LazyEntry;

export class StagedChanges implements Sequence<StagedChange> {
  readonly #revision: number;
  readonly #sources: (StagedChange | KeyBlock)[] = [];
  readonly #starts: number[] = [];
  #slots: Uint8Array = new Uint8Array(64);
  #length = 0;
  #bytes = 0;
  /** Index of the last element of `#sources` that was read. Most reads are sequential. */
  #cursor = 0;

  constructor(revision: number) {
    this.#revision = revision;
  }

  get length(): number {
    return this.#length;
  }

  /** Total size of the changes' backend keys and values. */
  get bytes(): number {
    return this.#bytes;
  }

  addPut(put: StagedChange): void {
    this.#add(put, 0, put);
  }

  addDeletion(tombstone: Tombstone): void {
    this.#add(tombstone.block, tombstone.slot, tombstone);
  }

  #add(source: StagedChange | KeyBlock, slot: number, entry: LazyEntry): void {
    if (source !== this.#sources.at(-1)) {
      this.#sources.push(source);
      this.#starts.push(this.#length);
    }
    if (this.#length === this.#slots.length) {
      const slots = new Uint8Array(2 * this.#length);
      slots.set(this.#slots);
      this.#slots = slots;
    }
    this.#slots[this.#length++] = slot;
    this.#bytes += entry.keyBytes + entry.valueBytes;
  }

  at(sub: number): StagedChange | undefined {
    if (sub >= this.#length) return undefined;
    const starts = this.#starts;
    if (sub < starts[this.#cursor]! || sub >= (starts[this.#cursor + 1] ?? this.#length))
      this.#cursor = lastAtOrBelow(starts, sub);
    const source = this.#sources[this.#cursor]!;
    return source instanceof KeyBlock
      ? new Tombstone({ block: source, slot: this.#slots[sub]! }, this.#revision, sub)
      : source;
  }
}
