/**
 * Memory that begins at a page, as writes with O_DIRECT need it. Node has no call for that, but V8 maps a resizable
 * ArrayBuffer by itself, where it takes others from `malloc`. Should that ever change, the system refuses the write and
 * `durable-writes.ts` does without.
 */

/** Only what was used is resident. A copy of this much holds the loop for 0.5 ms, and 3 ms the first time. */
export const ALIGNED_BYTES_MAX: number = 4 << 20;

/** ES2024, which Node 20 has. */
const ResizableBuffer = ArrayBuffer as new (length: number, options: { maxByteLength: number }) => ArrayBuffer;

export function alignedBytes(length: number): Uint8Array {
  return new Uint8Array(new ResizableBuffer(length, { maxByteLength: length }));
}

/** Serves one write at a time. */
export class AlignedMemory {
  #bytes: Uint8Array | undefined;
  #isLent: boolean;

  constructor() {
    this.#bytes = undefined;
    this.#isLent = false;
  }

  /**
   * A copy of the parts, of `length` bytes in all, until {@link giveBack}. Undefined when they are too long, or another
   * write has the memory.
   */
  lend(parts: readonly Uint8Array[], length: number): Uint8Array | undefined {
    if (this.#isLent || length > ALIGNED_BYTES_MAX) return undefined;
    this.#bytes ??= alignedBytes(ALIGNED_BYTES_MAX);
    this.#isLent = true;
    let at = 0;
    for (const part of parts) {
      this.#bytes.set(part, at);
      at += part.length;
    }
    return this.#bytes.subarray(0, length);
  }

  giveBack(): void {
    this.#isLent = false;
  }
}
