/**
 * A queue of received chunks, from which byte ranges of known length are taken. A range within one chunk is returned as
 * a view. A range that spans chunks is copied once, so a large message costs one copy however it was split. The queue
 * owns a pushed chunk: the caller must not modify it.
 */
import { EMPTY_BYTES } from "../../../../base/bytes.ts";
import { uint64At } from "../../../../base/uint64.ts";

export class ByteQueue {
  #chunks: Uint8Array[] = [];
  /** The index of the first chunk with unread bytes. */
  #first = 0;
  /** The read position in the first chunk with unread bytes. */
  #offset = 0;
  #length = 0;

  /** The number of unread bytes. */
  get length(): number {
    return this.#length;
  }

  push(chunk: Uint8Array): void {
    if (chunk.length === 0) return;
    this.#chunks.push(chunk);
    this.#length += chunk.length;
  }

  /** Takes the next byte. Precondition: length >= 1. */
  takeByte(): number {
    const byte = this.#chunks[this.#first]![this.#offset]!;
    this.#advance(1);
    return byte;
  }

  /** Takes a big-endian unsigned 64-bit integer. Returns -1 if it is not a safe integer. Precondition: length >= 8. */
  takeUint64(): number {
    const value = uint64At(this.take(8), 0);
    return value > Number.MAX_SAFE_INTEGER ? -1 : value;
  }

  /** Takes the next `count` bytes. Precondition: length >= count. */
  take(count: number): Uint8Array {
    if (count === 0) return EMPTY_BYTES;
    const chunk = this.#chunks[this.#first]!;
    const start = this.#offset;
    if (chunk.length - start >= count) {
      this.#advance(count);
      return chunk.subarray(start, start + count);
    }
    const out = new Uint8Array(count);
    let at = 0;
    while (at < count) {
      const source = this.#chunks[this.#first]!;
      const take = Math.min(count - at, source.length - this.#offset);
      out.set(source.subarray(this.#offset, this.#offset + take), at);
      at += take;
      this.#advance(take);
    }
    return out;
  }

  /** Takes all unread bytes in their original chunks, without copying. */
  takeRest(): Uint8Array[] {
    const rest = this.#chunks.slice(this.#first);
    if (this.#offset > 0) rest[0] = rest[0]!.subarray(this.#offset);
    this.clear();
    return rest;
  }

  clear(): void {
    this.#chunks = [];
    this.#first = 0;
    this.#offset = 0;
    this.#length = 0;
  }

  /** Consumes `count` bytes, which must all be in the first unread chunk. */
  #advance(count: number): void {
    this.#length -= count;
    this.#offset += count;
    if (this.#offset < this.#chunks[this.#first]!.length) return;
    this.#offset = 0;
    this.#first++;
    if (this.#length === 0) {
      this.#chunks = [];
      this.#first = 0;
    } else if (this.#first >= 64) {
      this.#chunks.splice(0, this.#first);
      this.#first = 0;
    }
  }
}
