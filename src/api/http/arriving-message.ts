/**
 * A message that is read while its pieces still arrive. They may be cut anywhere. What was read is not kept.
 *
 *     const bytes = await message.peek(20);       at least 20 bytes, and whatever else is at hand
 *     message.skip(7);
 */
import { assert } from "../../base/assert.ts";
import { contiguous, EMPTY_BYTES, totalLength } from "../../base/bytes.ts";
import { Fifo } from "../../base/collections/fifo.ts";

/** The rest of a message will not come. */
export class BrokenOffError extends Error {
  override readonly name = "BrokenOffError";
}

export class ArrivingMessage {
  /** Bytes of the whole message. */
  readonly length: number;
  /** Bytes that were skipped. */
  position: number;
  readonly #onTaken: ((bytes: number) => void) | undefined;
  /** From the position on. */
  #atHand: Uint8Array;
  readonly #waiting: Fifo<Uint8Array>;
  #brokenOffFor: string | undefined;
  #wake: (() => void) | undefined;

  /** `onTaken` hears of each piece when the reader gets to it: that is the backpressure. */
  constructor(length: number, onTaken?: (bytes: number) => void) {
    this.length = length;
    this.position = 0;
    this.#onTaken = onTaken;
    this.#atHand = EMPTY_BYTES;
    this.#waiting = new Fifo();
    this.#brokenOffFor = undefined;
    this.#wake = undefined;
  }

  /** One that has arrived already. */
  static of(pieces: readonly Uint8Array[]): ArrivingMessage {
    const message = new ArrivingMessage(totalLength(pieces));
    for (const piece of pieces) message.add(piece);
    return message;
  }

  /** The piece must not change afterwards. */
  add(piece: Uint8Array): void {
    this.#waiting.push(piece);
    this.#wake?.();
  }

  /** No further piece comes. Those that came can still be read. */
  breakOff(reason: string): void {
    this.#brokenOffFor = reason;
    this.#wake?.();
  }

  /** At least so many bytes from the position on. One call at a time. Rejects with {@link BrokenOffError}. */
  async peek(bytesMin: number): Promise<Uint8Array> {
    assert(this.position + bytesMin <= this.length, "nothing is read behind the message's end");
    let bytes = this.#atHand.length;
    if (bytes >= bytesMin) return this.#atHand;
    const parts = bytes === 0 ? [] : [this.#atHand];
    while (bytes < bytesMin) {
      const piece = await this.#nextPiece();
      parts.push(piece);
      bytes += piece.length;
    }
    this.#atHand = contiguous(parts);
    return this.#atHand;
  }

  /** Passes over bytes that {@link peek} has shown. */
  skip(bytes: number): void {
    this.#atHand = this.#atHand.subarray(bytes);
    this.position += bytes;
  }

  async #nextPiece(): Promise<Uint8Array> {
    while (this.#waiting.length === 0) {
      if (this.#brokenOffFor !== undefined) throw new BrokenOffError(this.#brokenOffFor);
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
      this.#wake = undefined;
    }
    const piece = this.#waiting.shift()!;
    this.#onTaken?.(piece.length);
    return piece;
  }
}
