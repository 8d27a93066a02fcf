/**
 * The lease of each stored revision, for a restore: it meets the keys before the leases are loaded. Revisions arrive in
 * order, so a list of those at which the lease changes is enough, and is cheaper than a map from keys.
 *
 *   added   2.0 none   3.0 A   3.1 A   4.0 A   5.0 none
 *   rows               3.0 A                   5.0 none
 */
import { NumberRows } from "../../base/collections/number-rows.ts";
import { signedWord } from "../../proto/word.ts";

const MAIN = 0;
const SUB = 1;
const LEASE_LOW = 2;
const LEASE_HIGH = 3;

export class RevisionLeases {
  readonly #rows: NumberRows = new NumberRows({ columns: 4, capacity: 0, rowsMax: Number.POSITIVE_INFINITY });
  #last = 0n;

  /** No revision has a lease. */
  get isEmpty(): boolean {
    return this.#rows.length === 0;
  }

  /** Revisions must ascend. `lease` is signed, and 0n for none. */
  add(main: number, sub: number, lease: bigint): void {
    if (lease === this.#last) return;
    this.#last = lease;
    const rows = this.#rows;
    const row = rows.extend(1);
    rows.set(row, MAIN, main);
    rows.set(row, SUB, sub);
    rows.set(row, LEASE_LOW, Number(BigInt.asIntN(32, lease)));
    rows.set(row, LEASE_HIGH, Number(lease >> 32n));
  }

  /** Of a revision that was added. */
  get(main: number, sub: number): bigint {
    const rows = this.#rows;
    let low = 0;
    let high = rows.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if ((rows.get(middle, MAIN) - main || rows.get(middle, SUB) - sub) <= 0) low = middle + 1;
      else high = middle;
    }
    return low === 0 ? 0n : signedWord(rows.get(low - 1, LEASE_LOW), rows.get(low - 1, LEASE_HIGH));
  }
}
