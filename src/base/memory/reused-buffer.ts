/**
 * One reusable buffer for a sequence of short-lived messages. Callers get newly allocated memory while the buffer is in
 * use, or if a message does not fit. So a late or missing release costs allocations, but never overwrites data.
 */
import { uninitializedBuffer } from "../platform.ts";

export class ReusedBuffer {
  readonly #bytesMax: number;
  #buffer: ArrayBuffer | undefined = undefined;
  #inUse: Uint8Array | undefined = undefined;

  constructor(bytesMax: number) {
    this.#bytesMax = bytesMax;
  }

  /** Returns `length` bytes with arbitrary contents. The caller must overwrite all of them. */
  take(length: number): Uint8Array {
    if (this.#inUse !== undefined || length > this.#bytesMax) return new Uint8Array(length);
    this.#buffer ??= uninitializedBuffer(this.#bytesMax);
    this.#inUse = new Uint8Array(this.#buffer, 0, length);
    return this.#inUse;
  }

  /** Releases a result of {@link take} that is no longer in use. A repeated release does nothing. */
  release(bytes: Uint8Array): void {
    if (bytes === this.#inUse) this.#inUse = undefined;
  }
}
