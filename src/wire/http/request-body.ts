/** Buffers the body of a plain HTTP/2 request between its DATA frames and the handler that reads it. */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { ClientGoneError } from "./http-exchange.ts";

/**
 * Small frames are merged into blocks of up to this size while they wait, because a client could send one frame for
 * every byte of the window.
 */
const BLOCK_BYTES_MAX = 16_384;

export class RequestBody {
  readonly #onTaken: (bytes: number) => void;
  #chunks: Uint8Array[] = [];
  /** The block that holds the last chunk, if more bytes may be appended to it. */
  #block: Uint8Array = EMPTY_BYTES;
  #ended = false;
  #failed: Error | undefined;
  #wake: (() => void) | undefined;

  /**
   * `onTaken` is called with the bytes that the handler has consumed, so that they can be returned as flow-control
   * credit.
   */
  constructor(onTaken: (bytes: number) => void) {
    this.#onTaken = onTaken;
  }

  /** Appends a copy of the bytes. */
  push(bytes: Uint8Array): void {
    const last = this.#chunks.at(-1);
    if (last === undefined || bytes.length >= BLOCK_BYTES_MAX) {
      this.#block = EMPTY_BYTES;
      this.#chunks.push(bytes.slice());
    } else this.#gather(last, bytes);
    this.#wakeUp();
  }

  #gather(last: Uint8Array, bytes: Uint8Array): void {
    const end = last.length + bytes.length;
    if (end <= this.#block.length) {
      this.#block.set(bytes, last.length);
      this.#chunks[this.#chunks.length - 1] = this.#block.subarray(0, end);
      return;
    }
    // Double the block size each time, so that a small body needs only a small allocation.
    this.#block = new Uint8Array(Math.max(bytes.length, Math.min(BLOCK_BYTES_MAX, 2 * last.length + 64)));
    this.#block.set(bytes);
    this.#chunks.push(this.#block.subarray(0, bytes.length));
  }

  end(): void {
    this.#ended = true;
    this.#wakeUp();
  }

  abort(): void {
    if (this.#ended) return;
    this.#failed = new ClientGoneError("the client went away");
    this.#wakeUp();
  }

  #wakeUp(): void {
    const wake = this.#wake;
    this.#wake = undefined;
    wake?.();
  }

  async *stream(): AsyncGenerator<Uint8Array, void, void> {
    for (;;) {
      const chunk = this.#chunks.shift();
      if (chunk !== undefined) {
        this.#onTaken(chunk.length);
        yield chunk;
      } else if (this.#failed !== undefined) {
        throw this.#failed;
      } else if (this.#ended) {
        return;
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
      }
    }
  }
}
