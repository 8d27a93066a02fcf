/**
 * A column is a list with one number per key, for up to millions of keys. It is stored in chunks that never move. A
 * plain array copies megabytes in one turn when it grows, and all the lists that a large range fills would grow in the
 * same turn.
 */
import type { SpareMemory } from "../../../base/memory/spare-memory.ts";

const CHUNK_BITS = 13;
const CHUNK_LENGTH = 1 << CHUNK_BITS;

/** Size of one chunk of a column. */
export const CHUNK_BYTES: number = 8 * CHUNK_LENGTH;

/** A list of numbers, stored as 64-bit floats or as signed 32-bit integers. */
export class Column {
  readonly #memory: SpareMemory;
  readonly #chunks: (Float64Array | Int32Array)[] = [];
  readonly #bits: 32 | 64;
  readonly #chunkBits: number;
  readonly #chunkMask: number;
  #length = 0;

  constructor(bits: 32 | 64, memory: SpareMemory) {
    this.#memory = memory;
    this.#bits = bits;
    this.#chunkBits = bits === 64 ? CHUNK_BITS : CHUNK_BITS + 1;
    this.#chunkMask = (1 << this.#chunkBits) - 1;
  }

  get length(): number {
    return this.#length;
  }

  get heldBytes(): number {
    return this.#chunks.length * CHUNK_BYTES;
  }

  push(value: number): void {
    const at = this.#length++ & this.#chunkMask;
    if (at === 0) {
      const { buffer } = this.#memory.take(CHUNK_BYTES);
      this.#chunks.push(this.#bits === 32 ? new Int32Array(buffer) : new Float64Array(buffer));
    }
    this.#chunks[this.#chunks.length - 1]![at] = value;
  }

  get(i: number): number {
    return this.#chunks[i >>> this.#chunkBits]![i & this.#chunkMask]!;
  }

  set(i: number, value: number): void {
    this.#chunks[i >>> this.#chunkBits]![i & this.#chunkMask] = value;
  }

  /** Empties the column and returns its chunks to the pool. */
  clear(): void {
    for (const { buffer } of this.#chunks.splice(0)) this.#memory.giveBack(new Uint8Array(buffer));
    this.#length = 0;
  }
}
