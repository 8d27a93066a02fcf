/**
 * Sizes the chunks of a large response so that reading each takes about `chunkMs`. An uncached value takes ten to a
 * thousand times as long as a cached one, and the previous chunk's time is the only predictor.
 */

/** Size of the first chunk, when the disk's speed is unknown: about twenty small values. */
const FIRST_BYTES = 4096;
/** Limits the growth per chunk, because one fast chunk may have been luck. */
const GROWTH_MAX = 8;

export class ChunkSizer {
  #bytes: number;
  readonly #bytesMax: number;
  readonly #chunkMs: number;

  constructor(bytesMax: number, chunkMs: number) {
    this.#bytes = Math.min(FIRST_BYTES, bytesMax);
    this.#bytesMax = bytesMax;
    this.#chunkMs = chunkMs;
  }

  /** The target size of the next chunk. A chunk always holds at least one KeyValue. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Records the size and duration of the last chunk. */
  took(bytes: number, ms: number): void {
    const growth = Math.min(GROWTH_MAX, this.#chunkMs / ms);
    // A small chunk lowers the target size only if it was slow. One example is the chunk with only the protobuf tags
    // and lengths between two range results of a Txn response.
    const least = growth < 1 ? 1 : this.#bytes;
    this.#bytes = Math.min(this.#bytesMax, Math.max(least, Math.floor(bytes * growth)));
  }
}
