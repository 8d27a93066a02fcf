/**
 * Encodes and decodes a long sequence of numbers and strings, one chunk at a time. A number is a non-negative safe
 * integer, stored as a varint. A string is its length, followed by one byte per character.
 *
 * The writer ends a chunk only between records. The reading code must check for the end of a chunk at the same points:
 *
 *     if (out.isFull) yield;        if (input.isEmpty) yield;
 *     out.number(count);            const count = input.number();
 */
import { assert } from "./assert.ts";
import { EMPTY_BYTES, latin1Between, latin1Bytes } from "./bytes.ts";

const NUMBER_BYTES_MAX = 8;

/**
 * A generator that encodes or decodes records. It yields whenever the writer has a full chunk for the caller to take,
 * or the reader needs the next chunk.
 */
export type ChunkSteps<Result = void> = Generator<void, Result, void>;

export class RecordWriter {
  readonly #chunkBytes: number;
  #bytes: Uint8Array;
  #view: DataView;
  #length = 0;

  /** A chunk exceeds `chunkBytes` by at most one record. */
  constructor(chunkBytes: number) {
    this.#chunkBytes = chunkBytes;
    this.#bytes = new Uint8Array(chunkBytes);
    this.#view = new DataView(this.#bytes.buffer);
  }

  get isFull(): boolean {
    return this.#length >= this.#chunkBytes;
  }

  /** A view of the current chunk. Any write may replace it, so do not keep it. */
  get view(): DataView {
    return this.#view;
  }

  /** Returns the current chunk and starts a new one. The result is valid until the next write. */
  take(): Uint8Array {
    const chunk = this.#bytes.subarray(0, this.#length);
    this.#length = 0;
    return chunk;
  }

  /** Appends `length` bytes for the caller to fill through {@link view}, and returns their offset. */
  extend(length: number): number {
    const at = this.#length;
    this.#length += length;
    if (this.#length > this.#bytes.length) {
      const bytes = new Uint8Array(2 * this.#length);
      bytes.set(this.#bytes);
      this.#bytes = bytes;
      this.#view = new DataView(bytes.buffer);
    }
    return at;
  }

  number(value: number): void {
    assert(value >= 0 && value <= Number.MAX_SAFE_INTEGER, "a record's number is a safe integer, and not negative");
    let at = this.extend(NUMBER_BYTES_MAX);
    const bytes = this.#bytes;
    for (; value > 0x7fffffff; value = Math.floor(value / 128)) bytes[at++] = (value % 128) | 0x80;
    for (; value > 0x7f; value >>= 7) bytes[at++] = value | 0x80;
    bytes[at] = value;
    this.#length = at + 1;
  }

  bytes(bytes: Uint8Array): void {
    this.number(bytes.length);
    const at = this.extend(bytes.length);
    this.#bytes.set(bytes, at);
  }

  text(text: string): void {
    this.bytes(latin1Bytes(text));
  }
}

export class RecordReader {
  #bytes: Uint8Array = EMPTY_BYTES;
  #view: DataView = new DataView(EMPTY_BYTES.buffer);
  #at = 0;

  get isEmpty(): boolean {
    return this.#at === this.#bytes.length;
  }

  /** A view of the current chunk. */
  get view(): DataView {
    return this.#view;
  }

  /** Continues with the next chunk, which is not copied. */
  feed(chunk: Uint8Array): void {
    assert(this.isEmpty, "a chunk is read to its end");
    this.#bytes = chunk;
    this.#view = new DataView(chunk.buffer, chunk.byteOffset, chunk.length);
    this.#at = 0;
  }

  /** Skips `length` bytes for the caller to read through {@link view}, and returns their offset. */
  skip(length: number): number {
    const at = this.#at;
    this.#at += length;
    assert(this.#at <= this.#bytes.length, "a record ends in its chunk");
    return at;
  }

  number(): number {
    let value = 0;
    for (let scale = 1; ; scale *= 128) {
      const byte = this.#bytes[this.skip(1)]!;
      value += (byte & 0x7f) * scale;
      if (byte < 0x80) return value;
    }
  }

  /** Reads a length-prefixed byte string, and returns it as a view of the chunk. */
  bytes(): Uint8Array {
    const at = this.skip(this.number());
    return this.#bytes.subarray(at, this.#at);
  }

  text(): string {
    const at = this.skip(this.number());
    return latin1Between(this.#bytes, at, this.#at);
  }
}
