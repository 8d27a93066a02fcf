/**
 * The block of a segment in which the records end. A write begins with what that block holds already, so that the disk
 * gets whole blocks (ADR 0044).
 *
 *   |  earlier records | batch ...                   | zeros |
 *   ^ block            ^ offset        ^ block       ^ end   ^ block
 */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { BLOCK_BYTES } from "../../io/file-system.ts";

export class LastBlock {
  readonly #bytes: Uint8Array;
  /** Not the block in which a start found the end of the log. */
  #isKnown: boolean;

  constructor() {
    this.#bytes = new Uint8Array(BLOCK_BYTES);
    this.#isKnown = false;
  }

  /**
   * What lies in its block before the offset, at which the last batch ended or a segment begins; empty when that is not
   * known. Valid until {@link written}.
   */
  before(offset: number): Uint8Array {
    return this.#isKnown ? this.#bytes.subarray(0, offset % BLOCK_BYTES) : EMPTY_BYTES;
  }

  /** These parts are in the segment now, and end there. */
  written(parts: readonly Uint8Array[], end: number): void {
    let missing = end % BLOCK_BYTES;
    for (let i = parts.length - 1; i >= 0 && missing > 0; i--) {
      const part = parts[i]!;
      const taken = Math.min(missing, part.length);
      missing -= taken;
      this.#bytes.set(taken === part.length ? part : part.subarray(part.length - taken), missing);
    }
    if (missing === 0) this.#isKnown = true;
  }
}
