/**
 * A size-limited queue of the most recently applied Raft entries, for the backup. Entries are copied into blocks,
 * because an entry's data can be a view that keeps a much larger buffer alive.
 */

import type { Entry } from "../../etcd/raft/types.ts";
import { decodeEntries, entryBytes, writeEntry } from "../../recovery/backup/archive/entries.ts";

const BLOCK_BYTES = 128 << 10;

interface Block {
  readonly afterIndex: number;
  readonly bytes: Uint8Array;
  lastIndex: number;
  length: number;
}

export class EntryQueue {
  readonly #bytesMax: number;
  readonly #blocks: Block[] = [];
  #bytes = 0;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  get isHalfFull(): boolean {
    return 2 * this.#bytes > this.#bytesMax;
  }

  /**
   * Appends an entry, and evicts the oldest ones if the queue is full. Indexes may jump, as after a leader's snapshot.
   */
  add(entry: Entry): void {
    let block = this.#blocks.at(-1);
    if (block?.lastIndex !== entry.index - 1 || block.length + entryBytes(entry) > block.bytes.length) {
      const bytes = new Uint8Array(Math.max(entryBytes(entry), Math.min(BLOCK_BYTES, this.#bytesMax >> 2)));
      while (this.#blocks.length > 0 && this.#bytes + bytes.length > this.#bytesMax) this.#dropOldest();
      block = { afterIndex: entry.index - 1, bytes, lastIndex: 0, length: 0 };
      this.#blocks.push(block);
      this.#bytes += bytes.length;
    }
    block.length = writeEntry(block.bytes, block.length, entry);
    block.lastIndex = entry.index;
  }

  /** Yields the consecutive entries from `firstIndex` on, decoding them lazily. */
  *from(firstIndex: number): Generator<Entry> {
    let next = firstIndex;
    for (const { afterIndex, lastIndex, bytes, length } of this.#blocks) {
      if (lastIndex < next) continue;
      if (afterIndex >= next) return;
      yield* decodeEntries(bytes.subarray(0, length), afterIndex).slice(next - afterIndex - 1);
      next = lastIndex + 1;
    }
  }

  dropBefore(index: number): void {
    while (this.#blocks.length > 0 && this.#blocks[0]!.lastIndex < index) this.#dropOldest();
  }

  #dropOldest(): void {
    this.#bytes -= this.#blocks.shift()!.bytes.length;
  }
}
