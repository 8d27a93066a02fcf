/**
 * A column is a list with one number per key, for up to millions of keys. It is stored in chunks that never move. A
 * plain array copies megabytes in one turn when it grows, and all the lists that a large range fills would grow in the
 * same turn. Only the first chunk starts short and grows, so that a few keys need only a few bytes.
 */
import type { SpareMemory } from "../../../base/memory/spare-memory.ts";

const CHUNK_BITS = 13;
const CHUNK_LENGTH = 1 << CHUNK_BITS;

/** Size of one chunk of a column. */
const CHUNK_BYTES = 8 * CHUNK_LENGTH;

/** The first chunk starts with this many numbers, which V8 keeps on its heap, and grows by this factor. */
const FIRST_LENGTH = 8;
const GROWTH = 4;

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
    return this.#chunks.length * (this.#chunks[0]?.byteLength ?? 0);
  }

  push(value: number): void {
    const at = this.#length++ & this.#chunkMask;
    const chunks = this.#chunks;
    if (at === 0) chunks.push(this.#newChunk(chunks.length === 0 ? FIRST_LENGTH : this.#chunkMask + 1));
    else if (at === chunks[0]!.length) {
      const grown = this.#newChunk(GROWTH * at);
      grown.set(chunks[0]!);
      chunks[0] = grown;
    }
    chunks[chunks.length - 1]![at] = value;
  }

  /** Returns a chunk for at least `length` numbers. Whole chunks come from the pool. */
  #newChunk(length: number): Float64Array | Int32Array {
    if (length * GROWTH <= this.#chunkMask)
      return this.#bits === 32 ? new Int32Array(length) : new Float64Array(length);
    const { buffer } = this.#memory.take(CHUNK_BYTES);
    return this.#bits === 32 ? new Int32Array(buffer) : new Float64Array(buffer);
  }

  get(i: number): number {
    return this.#chunks[i >>> this.#chunkBits]![i & this.#chunkMask]!;
  }

  set(i: number, value: number): void {
    this.#chunks[i >>> this.#chunkBits]![i & this.#chunkMask] = value;
  }

  /** Empties the column and returns its chunks to the pool. */
  clear(): void {
    for (const chunk of this.#chunks.splice(0))
      if (chunk.byteLength >= CHUNK_BYTES) this.#memory.giveBack(new Uint8Array(chunk.buffer));
    this.#length = 0;
  }
}
