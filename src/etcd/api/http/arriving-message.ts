/**
 * A message that can be read while its chunks are still arriving. Chunk boundaries are arbitrary. Consumed bytes are
 * not retained.
 *
 *     const bytes = await message.peek(20);       at least 20 bytes, and any more that are buffered
 *     message.skip(7);
 */
import { assert } from "../../../base/assert.ts";
import { contiguous, EMPTY_BYTES, totalLength } from "../../../base/bytes.ts";
import { Fifo } from "../../../base/collections/fifo.ts";

/** Thrown when a message is aborted before all of its bytes have arrived. */
export class BrokenOffError extends Error {
  override readonly name = "BrokenOffError";
}

export class ArrivingMessage {
  /** The total length of the message in bytes. */
  readonly length: number;
  /** The read offset: the number of bytes consumed with `skip()`. */
  position = 0;
  readonly #onTaken: ((bytes: number) => void) | undefined;
  /** The contiguous buffered bytes that start at `position`. */
  #buffered: Uint8Array = EMPTY_BYTES;
  readonly #waiting = new Fifo<Uint8Array>();
  #abortReason: string | undefined;
  #wake: (() => void) | undefined;

  /**
   * `onTaken` is called with a chunk's length when the reader reaches that chunk. Producers use it for back-pressure.
   */
  constructor(length: number, onTaken?: (bytes: number) => void) {
    this.length = length;
    this.#onTaken = onTaken;
  }

  /** Wraps a message whose chunks have all arrived. */
  static of(chunks: readonly Uint8Array[]): ArrivingMessage {
    const message = new ArrivingMessage(totalLength(chunks));
    for (const chunk of chunks) message.add(chunk);
    return message;
  }

  /** Appends a chunk. The caller must not modify it afterwards. */
  add(chunk: Uint8Array): void {
    this.#waiting.push(chunk);
    this.#wake?.();
  }

  /** Signals that no more chunks will arrive. Those already added can still be read. */
  abort(reason: string): void {
    this.#abortReason = reason;
    this.#wake?.();
  }

  /**
   * Resolves with at least `bytesMin` bytes from `position` on, without consuming them. Only one call may be pending.
   * Rejects with {@link BrokenOffError}.
   */
  async peek(bytesMin: number): Promise<Uint8Array> {
    assert(this.position + bytesMin <= this.length, "nothing is read behind the message's end");
    let bytes = this.#buffered.length;
    if (bytes >= bytesMin) return this.#buffered;
    const parts = bytes === 0 ? [] : [this.#buffered];
    while (bytes < bytesMin) {
      const chunk = await this.#nextChunk();
      parts.push(chunk);
      bytes += chunk.length;
    }
    this.#buffered = contiguous(parts);
    return this.#buffered;
  }

  /** Consumes bytes that {@link peek} has returned. */
  skip(bytes: number): void {
    this.#buffered = this.#buffered.subarray(bytes);
    this.position += bytes;
  }

  async #nextChunk(): Promise<Uint8Array> {
    while (this.#waiting.length === 0) {
      if (this.#abortReason !== undefined) throw new BrokenOffError(this.#abortReason);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
    }
    const chunk = this.#waiting.shift()!;
    this.#onTaken?.(chunk.length);
    return chunk;
  }
}
