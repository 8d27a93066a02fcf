/**
 * The way of a look-up past a full cache (ADR 0042): its leaf is read into memory that the next one uses again, and
 * only the value is kept, until the turn ends. That memory stays in the processor's cache, and nothing lives long
 * enough for the garbage collector to copy it.
 */
import { wordsOf } from "../../../codec/bolt/layout.ts";
import { NodePage } from "../../../codec/bolt/node-page.ts";
import type { Clock } from "../../../io/clock.ts";

const LEAF_BYTES_MAX = 65536;
/** For the values of one turn. */
const VALUES_BYTES = 2 << 20;

export class CacheBypass {
  readonly #clock: Clock;
  readonly #leafBytes: Uint8Array = new Uint8Array(LEAF_BYTES_MAX);
  readonly #leafWords: Uint32Array = wordsOf(this.#leafBytes);
  readonly #values: Uint8Array = new Uint8Array(VALUES_BYTES);
  #valuesEnd: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#valuesEnd = 0;
  }

  /**
   * Memory to read a page into, good until the next call. Undefined when the page is too long, or this turn may have no
   * room for its value.
   */
  lend(id: number, length: number): NodePage | undefined {
    if (length > LEAF_BYTES_MAX || this.#valuesEnd + length > VALUES_BYTES) return undefined;
    return new NodePage(id, this.#leafBytes, this.#leafWords, 0, length);
  }

  /** A copy of one value of the page that was lent last, valid in this turn. */
  keep(value: Uint8Array): Uint8Array {
    const at = this.#valuesEnd;
    if (at === 0) this.#clock.nextTurn(() => void (this.#valuesEnd = 0));
    this.#values.set(value, at);
    this.#valuesEnd += value.length;
    return this.#values.subarray(at, this.#valuesEnd);
  }
}
