/**
 * Generates request IDs that no other member and no earlier run of this member uses (etcd pkg/idutil):
 *
 *   | low 16 bits of the member ID | low 40 bits of unix ms at start | counter, 8 bits, carries upward |
 *
 * The low 48 bits are called the suffix. A suffix fits into a double, so pending requests are looked up by a `number`,
 * and a bigint is created only for encoding.
 */

const SUFFIX_LIMIT = 2 ** 48;

export class RequestIdGenerator {
  readonly #prefix: bigint;
  #suffix: number;

  constructor(memberId: bigint, unixMs: number) {
    this.#prefix = (memberId & 0xffffn) << 48n;
    this.#suffix = (Math.floor(unixMs) % 2 ** 40) * 256;
  }

  /** Returns the next suffix. {@link id} turns it into the full ID. */
  next(): number {
    this.#suffix = (this.#suffix + 1) % SUFFIX_LIMIT;
    return this.#suffix;
  }

  /** Returns the 64-bit ID for a suffix that this member generated. */
  id(suffix: number): bigint {
    return this.#prefix | BigInt(suffix);
  }
}
