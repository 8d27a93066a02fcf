/**
 * Many short byte arrays cut from shared slabs. A fresh ArrayBuffer costs several hundred nanoseconds and the collector
 * counts it as external memory; a view of a slab costs about a fifth (bench/mvcc.ts). A slab lives as long as any view
 * of it: only for bytes that die together soon, such as the write buffer of the backend.
 */
import { assert } from "../assert.ts";
import { unfilledBuffer } from "../platform.ts";

const SLAB_BYTES = 64 * 1024;
/** Longer ones have memory of their own. */
export const SHARED_BYTES_MAX: number = 8 * 1024;

interface SlabSizes {
  readonly slabBytes?: number;
  readonly sharedBytesMax?: number;
}

export class ByteSlab {
  readonly #slabBytes: number;
  readonly #sharedBytesMax: number;
  #slab: ArrayBuffer;
  #used: number;

  constructor({ slabBytes = SLAB_BYTES, sharedBytesMax = SHARED_BYTES_MAX }: SlabSizes = {}) {
    this.#slabBytes = slabBytes;
    this.#sharedBytesMax = sharedBytesMax;
    this.#slab = new ArrayBuffer(0);
    this.#used = 0;
  }

  /** Bytes that the caller owns, and writes in full. */
  take(bytes: number): Uint8Array {
    // A size of NaN (a length of undefined) would make every later piece the same bytes.
    assert(bytes >= 0, "a size is a number");
    if (bytes > this.#sharedBytesMax) return new Uint8Array(unfilledBuffer(bytes));
    if (this.#used + bytes > this.#slab.byteLength) {
      this.#slab = unfilledBuffer(this.#slabBytes);
      this.#used = 0;
    }
    const view = new Uint8Array(this.#slab, this.#used, bytes);
    this.#used += bytes;
    return view;
  }

  /** A copy that the caller owns. */
  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.take(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
