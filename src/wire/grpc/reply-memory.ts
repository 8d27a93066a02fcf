/**
 * A buffer pool for the parts in which large responses are built, shared by all calls of a transport. While a part
 * waits for its client, the memory accounting counts only the part's length, not its buffer's (ADR 0053). So the pool
 * has size classes, and a short part never gets a large buffer. Short parts are common: a range response has no others
 * if it has only keys, or if its values are not cached.
 */
import { SpareMemory } from "../../base/memory/spare-memory.ts";

/**
 * Larger sizes are rounded up to a multiple of this, and smaller sizes to a power of two, so that parts of similar size
 * can reuse each other's buffers.
 */
const GRAIN_BYTES = 65_536;

export class ReplyMemory {
  /** One pool per size class. All sizes from `GRAIN_BYTES` up share one pool. */
  readonly #spare: Map<number, SpareMemory> = new Map();

  /** Returns an uninitialized buffer of at least this size. For sizes up to 32 KiB, it is less than twice as large. */
  take(bytes: number): Uint8Array {
    const length =
      bytes > GRAIN_BYTES ? Math.ceil(bytes / GRAIN_BYTES) * GRAIN_BYTES : 2 ** Math.ceil(Math.log2(bytes));
    return this.#spareOf(length).take(length);
  }

  /** Returns a buffer from {@link take} to the pool. The buffer must no longer be in use. */
  giveBack(memory: Uint8Array): void {
    this.#spareOf(memory.length).giveBack(memory);
  }

  #spareOf(length: number): SpareMemory {
    const sizeClass = Math.min(length, GRAIN_BYTES);
    let spare = this.#spare.get(sizeClass);
    if (spare === undefined) {
      spare = new SpareMemory();
      this.#spare.set(sizeClass, spare);
    }
    return spare;
  }
}
