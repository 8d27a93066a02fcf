/**
 * A growable buffer that collects chunks into one contiguous array, in linear time however small the chunks are.
 * Existing views of it stay valid.
 */
import { EMPTY_BYTES } from "../bytes.ts";

/**
 * The growth factor while the total length is known in advance. A megabyte is then copied only once, yet a peer that
 * announces a large length without sending it causes no large allocation.
 */
const ANNOUNCED_GROWTH = 8;

export class GrowingBytes {
  #bytes: Uint8Array = EMPTY_BYTES;
  /** The spare capacity after `#bytes` in the buffer that this object allocated. */
  #spareBytes = 0;
  /** The number of dropped bytes before `#bytes`. They stay in memory as long as the same buffer is in use. */
  #dropped = 0;

  get bytes(): Uint8Array {
    return this.#bytes;
  }

  /** The memory in use, including spare capacity and the dropped bytes in the same buffer. */
  get heldBytes(): number {
    return this.#dropped + this.#bytes.length + this.#spareBytes;
  }

  /**
   * Appends a chunk. The caller must not modify it afterwards, because the first chunk is not copied. `announcedBytes`
   * is the expected total length, if known.
   */
  append(chunk: Uint8Array, announcedBytes: number = 0): void {
    const { length } = this.#bytes;
    if (length === 0) {
      this.#bytes = chunk;
      return;
    }
    const total = length + chunk.length;
    if (chunk.length > this.#spareBytes) {
      const wanted = total <= announcedBytes ? Math.min(announcedBytes, ANNOUNCED_GROWTH * total) : 2 * length;
      const grown = new Uint8Array(Math.max(total, wanted));
      grown.set(this.#bytes);
      this.#bytes = grown;
      this.#spareBytes = grown.length - length;
      this.#dropped = 0;
    }
    this.#bytes = new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset, total);
    this.#bytes.set(chunk, length);
    this.#spareBytes -= chunk.length;
  }

  /** Discards the first `count` bytes, or all bytes by default. */
  drop(count: number = this.#bytes.length): void {
    if (count < this.#bytes.length) {
      this.#bytes = this.#bytes.subarray(count);
      this.#dropped += count;
    } else {
      this.#bytes = EMPTY_BYTES;
      this.#spareBytes = 0;
      this.#dropped = 0;
    }
  }
}
