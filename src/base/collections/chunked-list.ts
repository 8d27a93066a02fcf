/** A list of up to millions of values, in chunks that never move. A plain array copies megabytes in one turn of the event loop when it grows. */

/** V8 never moves an array of more than 128 KiB. Shorter ones are copied by two scavenges: up to 8 ms each for a million keys (bench/stalls.ts). */
const CHUNK_BITS = 15;
const CHUNK_LENGTH = 1 << CHUNK_BITS;
const CHUNK_MASK = CHUNK_LENGTH - 1;

/** The first chunk grows with its values, since most lists are short. */
export class ChunkedList<T> {
  readonly #chunks: T[][];
  #length: number;

  constructor() {
    this.#chunks = [];
    this.#length = 0;
  }

  get length(): number {
    return this.#length;
  }

  push(value: T): void {
    const at = this.#length++ & CHUNK_MASK;
    // oxlint-disable-next-line unicorn/no-new-array -- Array.from would set each element.
    if (at === 0) this.#chunks.push(this.#chunks.length === 0 ? [] : new Array<T>(CHUNK_LENGTH));
    this.#chunks[this.#chunks.length - 1]![at] = value;
  }

  /** Only before the end. */
  set(i: number, value: T): void {
    this.#chunks[i >>> CHUNK_BITS]![i & CHUNK_MASK] = value;
  }

  /** Undefined beyond the end. */
  get(i: number): T | undefined {
    return this.#chunks[i >>> CHUNK_BITS]?.[i & CHUNK_MASK];
  }
}
