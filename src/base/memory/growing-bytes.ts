/**
 * Bytes that arrive in pieces and are read as one array, in linear time however small the pieces are. Views of them
 * stay valid.
 */
import { EMPTY_BYTES } from "../bytes.ts";

/** Towards an announced length: a megabyte is moved once, and who only announces one gets no memory for it. */
const ANNOUNCED_GROWTH = 8;

export class GrowingBytes {
  #bytes: Uint8Array = EMPTY_BYTES;
  /** Free bytes of our own behind them. */
  #room = 0;
  /** Those before them, which stay for as long as they do. */
  #dropped = 0;

  get bytes(): Uint8Array {
    return this.#bytes;
  }

  /** With the room for more, and what was dropped from the same memory. */
  get heldBytes(): number {
    return this.#dropped + this.#bytes.length + this.#room;
  }

  /**
   * The piece must not change afterwards: a first one is not copied. `announcedBytes`: how many there will be in the
   * end, as far as is known.
   */
  append(piece: Uint8Array, announcedBytes: number = 0): void {
    const { length } = this.#bytes;
    if (length === 0) {
      this.#bytes = piece;
      return;
    }
    const total = length + piece.length;
    if (piece.length > this.#room) {
      const wanted = total <= announcedBytes ? Math.min(announcedBytes, ANNOUNCED_GROWTH * total) : 2 * length;
      const grown = new Uint8Array(Math.max(total, wanted));
      grown.set(this.#bytes);
      this.#bytes = grown;
      this.#room = grown.length - length;
      this.#dropped = 0;
    }
    this.#bytes = new Uint8Array(this.#bytes.buffer, this.#bytes.byteOffset, total);
    this.#bytes.set(piece, length);
    this.#room -= piece.length;
  }

  /** Forgets the first `count` bytes, or all. */
  drop(count: number = this.#bytes.length): void {
    if (count < this.#bytes.length) {
      this.#bytes = this.#bytes.subarray(count);
      this.#dropped += count;
    } else {
      this.#bytes = EMPTY_BYTES;
      this.#room = 0;
      this.#dropped = 0;
    }
  }
}
