/**
 * How many bytes the next piece of a long answer gets, so that reading it takes about `pieceMs`. A value that is not
 * cached takes ten to a thousand times as long as one that is, and only the time of the last piece tells which kind
 * comes.
 */

/** Nothing is known about the disk yet: some twenty small values. */
const FIRST_BYTES = 4096;
/** A quick piece may have been luck. */
const GROWTH_MAX = 8;

export class PiecePace {
  #bytes: number;
  readonly #bytesMax: number;
  readonly #pieceMs: number;

  constructor(bytesMax: number, pieceMs: number) {
    this.#bytes = Math.min(FIRST_BYTES, bytesMax);
    this.#bytesMax = bytesMax;
    this.#pieceMs = pieceMs;
  }

  /** For the next piece, which holds one KeyValue in any case. */
  get bytes(): number {
    return this.#bytes;
  }

  /** The last piece had `bytes` and took so many milliseconds. */
  took(bytes: number, ms: number): void {
    const growth = Math.min(GROWTH_MAX, this.#pieceMs / ms);
    // A short piece, such as the tags between two ranges, is no reason for more short ones unless it was slow.
    const least = growth < 1 ? 1 : this.#bytes;
    this.#bytes = Math.min(this.#bytesMax, Math.max(least, Math.floor(bytes * growth)));
  }
}
