/**
 * Accumulates the KeyValues of one RangeStream chunk in wire format: (12 length KeyValue)*. They are stored in pooled
 * buffers, so that streaming a gigabyte creates no garbage.
 */
import type { SpareMemory } from "../../../base/memory/spare-memory.ts";
import { putUint32 } from "../../../base/proto/writer.ts";

/** Protobuf tag of `kvs`, field 2 of a RangeResponse. */
const KVS_TAG = 0x12;
const BLOCK_BYTES = 65_536;
const TAG_AND_LENGTH_BYTES_MAX = 6;

export class ChunkBytes {
  /** Number of KeyValues added. */
  count = 0;
  /** Total size of the KeyValues, including their tags and lengths. */
  bytes = 0;
  readonly #memory: SpareMemory;
  readonly #blocks: Uint8Array[] = [];
  readonly #head: Uint8Array = new Uint8Array(TAG_AND_LENGTH_BYTES_MAX);

  constructor(memory: SpareMemory) {
    this.#memory = memory;
  }

  get heldBytes(): number {
    return this.#blocks.length * BLOCK_BYTES;
  }

  /** Copies an encoded KeyValue. */
  add(kv: Uint8Array): void {
    const head = this.#head;
    let at = putUint32(head, head.length, kv.length);
    head[--at] = KVS_TAG;
    for (; at < head.length; at++) this.#lastBlock()[this.bytes++ % BLOCK_BYTES] = head[at]!;
    for (let done = 0; done < kv.length;) {
      const offset = this.bytes % BLOCK_BYTES;
      const length = Math.min(kv.length - done, BLOCK_BYTES - offset);
      this.#lastBlock().set(length === kv.length ? kv : kv.subarray(done, done + length), offset);
      done += length;
      this.bytes += length;
    }
    this.count++;
  }

  /** Returns the buffer that the next byte goes into, taking a new one from the pool if needed. */
  #lastBlock(): Uint8Array {
    const blocks = this.#blocks;
    if (this.bytes === blocks.length * BLOCK_BYTES) blocks.push(this.#memory.take(BLOCK_BYTES));
    return blocks[blocks.length - 1]!;
  }

  /** Writes all KeyValues so that they end at offset `end`, and empties this object. Returns their start offset. */
  moveTo(into: Uint8Array, end: number): number {
    const start = end - this.bytes;
    let at = start;
    for (const block of this.#blocks.splice(0)) {
      into.set(block.subarray(0, Math.min(BLOCK_BYTES, end - at)), at);
      at += BLOCK_BYTES;
      this.#memory.giveBack(block);
    }
    this.count = 0;
    this.bytes = 0;
    return start;
  }
}
