/**
 * A compaction first compacts the index, and then scans the backend for entries to delete. This table records which
 * recent revisions the first phase dropped, and which puts it kept. It uses two bits per main revision, and covers only
 * sub revision 0. The backend scan visits revisions in order, so it reads these bits sequentially, whereas an index
 * lookup costs several CPU cache misses (ADR 0010).
 *
 * A revision that was not recorded, or is not covered, is `Unknown`. The scan then looks it up in the index.
 */

export const Fate = { Unknown: 0, Dropped: 1, KeptPut: 2 } as const;
export type Fate = (typeof Fate)[keyof typeof Fate];

/** Maximum number of revisions covered, which take 1 MiB. */
const REVISIONS_MAX = 4 << 20;

export class RevisionFates {
  readonly #target: number;
  /** Four revisions per byte, from the compaction's target revision downwards. */
  readonly #bits: Uint8Array;

  constructor(target: number) {
    this.#target = target;
    this.#bits = new Uint8Array(Math.ceil(Math.min(Math.max(target, 0), REVISIONS_MAX) / 4));
  }

  /** Records whether a revision was dropped or kept. Call at most once per revision. */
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
