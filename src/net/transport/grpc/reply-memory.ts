/**
 * Spare memory for the parts of replies, of all calls of a transport. A part counts as its own bytes while it waits for
 * its client (ADR 0053), so short ones do not get the memory of long ones. All parts of a list are short when it has
 * only keys, or its values are not cached.
 */
import { SpareMemory } from "../../../base/memory/spare-memory.ts";

/**
 * Lengths are rounded up to a multiple of this, and shorter ones to a power of two, so that parts of about one length
 * fit each other's memory.
 */
const GRAIN_BYTES = 65_536;

export class ReplyMemory {
  /** By length; all from a grain on share one. */
  readonly #spare: Map<number, SpareMemory> = new Map();

  /** At least so many bytes, and less than twice as many for up to 32 KiB. Contents undefined. */
  take(bytes: number): Uint8Array {
    const length =
      bytes > GRAIN_BYTES ? Math.ceil(bytes / GRAIN_BYTES) * GRAIN_BYTES : 2 ** Math.ceil(Math.log2(bytes));
    return this.#spareOf(length).take(length);
  }

  /** What {@link take} returned, when nobody looks at it any more. */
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
