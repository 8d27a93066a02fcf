/**
 * Which recent revisions a compaction of the index has dropped, and which puts it has kept: two bits for each main
 * revision, about its first change only. The walk over the backend meets revisions in order, so it reads these bits
 * in order too, whereas a lookup in the index takes several misses of the processor's cache (ADR 0010).
 *
 * A revision that was not noted, or does not fit here, is unknown. The walk then asks the index.
 */

export const Fate = { Unknown: 0, Dropped: 1, KeptPut: 2 } as const;
export type Fate = (typeof Fate)[keyof typeof Fate];

/** They take 1 MiB. */
const REVISIONS_MAX = 4 << 20;

export class RevisionFates {
  readonly #target: number;
  /** Four revisions in a byte, from the target downwards. */
  readonly #bits: Uint8Array;

  constructor(target: number) {
    this.#target = target;
    this.#bits = new Uint8Array(Math.ceil(Math.min(Math.max(target, 0), REVISIONS_MAX) / 4));
  }

  /** At most once for each revision. */
  note(main: number, sub: number, fate: Fate): void {
    const age = this.#target - main;
    if (this.#covers(age, sub)) this.#bits[age >>> 2]! |= fate << (2 * (age & 3));
  }

  of(main: number, sub: number): Fate {
    const age = this.#target - main;
    return this.#covers(age, sub) ? (((this.#bits[age >>> 2]! >>> (2 * (age & 3))) & 3) as Fate) : Fate.Unknown;
  }

  #covers(age: number, sub: number): boolean {
    return sub === 0 && age >= 0 && age < 4 * this.#bits.length;
  }
}
