/**
 * Page-aligned memory, which O_DIRECT requires. Node has no API for it, but V8 allocates a resizable ArrayBuffer with
 * mmap instead of `malloc`. If that ever changes, the OS rejects the write, and `durable-writes.ts` falls back to
 * writing through the page cache.
 */

/**
 * The size of the aligned buffer. Only the pages that were used are resident. Copying this much blocks the event loop
 * for 0.5 ms, or 3 ms the first time.
 */
export const ALIGNED_BYTES_MAX: number = 4 << 20;

export function alignedBytes(length: number): Uint8Array {
  return new Uint8Array(new ArrayBuffer(length, { maxByteLength: length }));
}

/** A page-aligned buffer that one write at a time may borrow. */
export class AlignedMemory {
  #bytes: Uint8Array | undefined;
  #isLent = false;

  /**
   * Copies `parts` (`length` bytes in total) into the buffer, and lends it until {@link giveBack}. Returns undefined if
   * the parts do not fit, or if another write is using the buffer.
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
