/**
 * Many short byte arrays cut from shared slabs. A fresh ArrayBuffer costs several hundred nanoseconds and the collector counts it as
 * external memory; a view of a slab costs about a fifth (test/bench/mvcc.ts). A slab lives as long as any view of it: only for bytes
 * that die together soon, such as the write buffer of the backend.
 */
import { assert } from "./assert.ts";
import { unfilledBuffer } from "./platform.ts";

const SLAB_BYTES = 64 * 1024;
/** Longer ones have memory of their own. */
export const SHARED_BYTES_MAX: number = 8 * 1024;

export class ByteSlab {
  #slab: ArrayBuffer = new ArrayBuffer(0);
  #used = 0;

  /** Bytes that the caller owns, and writes in full. */
  take(bytes: number): Uint8Array {
    // A size of NaN (a length of undefined) would make every later piece the same bytes.
    assert(bytes >= 0, "a size is a number");
    if (bytes > SHARED_BYTES_MAX) return new Uint8Array(unfilledBuffer(bytes));
    if (this.#used + bytes > this.#slab.byteLength) {
      this.#slab = unfilledBuffer(SLAB_BYTES);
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
