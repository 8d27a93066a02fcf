/**
 * A slab allocator for short byte arrays. A new ArrayBuffer costs several hundred nanoseconds and counts as external
 * memory for the garbage collector. A view of a shared slab costs about a fifth of that (bench/mvcc.ts). A slab stays
 * alive as long as any view of it, so use this only for bytes that are released together and soon, such as the
 * backend's write buffer.
 */
import { assert } from "../assert.ts";
import { uninitializedBuffer } from "../platform.ts";

const SLAB_BYTES = 64 * 1024;
/** Arrays longer than this get their own buffer instead of a part of a slab. */
export const SHARED_BYTES_MAX: number = 8 * 1024;

interface SlabSizes {
  readonly slabBytes?: number;
  readonly sharedBytesMax?: number;
}

export class ByteSlab {
  readonly #slabBytes: number;
  readonly #sharedBytesMax: number;
  #slab = new ArrayBuffer(0);
  #used = 0;

  constructor({ slabBytes = SLAB_BYTES, sharedBytesMax = SHARED_BYTES_MAX }: SlabSizes = {}) {
    this.#slabBytes = slabBytes;
    this.#sharedBytesMax = sharedBytesMax;
  }

  /** Allocates uninitialized bytes. The caller owns them and must overwrite all of them. */
  take(bytes: number): Uint8Array {
    // Reject NaN (from an undefined length), which would make all later allocations overlap.
    assert(bytes >= 0, "a size is a number");
    if (bytes > this.#sharedBytesMax) return new Uint8Array(uninitializedBuffer(bytes));
    if (this.#used + bytes > this.#slab.byteLength) {
      this.#slab = uninitializedBuffer(this.#slabBytes);
      this.#used = 0;
    }
    const view = new Uint8Array(this.#slab, this.#used, bytes);
    this.#used += bytes;
    return view;
  }

  /** Copies the bytes into a slab. The caller owns the copy. */
  copy(bytes: Uint8Array): Uint8Array {
    const copy = this.take(bytes.length);
    copy.set(bytes);
    return copy;
  }
}
