/**
 * An incremental stable merge sort. It sorts the indexes 0..n-1 in short steps, so that it does not block the event
 * loop. It works bottom-up: runs of 64 are sorted one by one, then merged in pairs.
 */
const RUN = 64;
/** The cost of sorting an initial run, in comparisons per element. A merge costs one comparison per element. */
const RUN_COMPARISONS = 6;

export class SlicedSort {
  readonly #compare: (a: number, b: number) => number;
  #from: Uint32Array;
  #to: Uint32Array;
  /** The length of the sorted runs. 0 while the initial runs are being sorted. */
  #width = 0;
  /** Next position of the current pass. */
  #at = 0;
  /** The next positions in the left and right run of the current merge. */
  #left = 0;
  #right = 0;

  /** `compare` receives two indexes in 0..n-1. */
  constructor(n: number, compare: (a: number, b: number) => number) {
    this.#compare = compare;
    this.#from = new Uint32Array(n);
    this.#to = new Uint32Array(n);
  }

  get heldBytes(): number {
    return this.#from.byteLength + this.#to.byteLength;
  }

  /** Does about `moves` comparisons and element moves. Returns true once the sort is complete. */
  step(moves: number): boolean {
    const n = this.#from.length;
    let left = moves;
    while (left > 0) {
      if (this.#width === 0) {
        const end = Math.min(this.#at + RUN, n);
        for (let i = this.#at; i < end; i++) this.#from[i] = i;
        this.#from.subarray(this.#at, end).sort(this.#compare);
        left -= (end - this.#at) * RUN_COMPARISONS;
        this.#at = end;
        if (end === n) this.#nextPass(RUN);
        continue;
      }
      if (this.#width >= n) return true;
      left -= this.#merge(left);
      if (this.#at === n) {
        const merged = this.#to;
        this.#to = this.#from;
        this.#from = merged;
        this.#nextPass(this.#width * 2);
      }
    }
    return this.#width >= n && this.#width > 0;
  }

  #nextPass(width: number): void {
    this.#width = width;
    this.#at = 0;
    this.#left = 0;
    this.#right = Math.min(width, this.#from.length);
  }

  /** Continues the current merge for at most `moves` elements, and returns how many it moved. */
  #merge(moves: number): number {
    const from = this.#from;
    const to = this.#to;
    const n = from.length;
    const start = this.#at - (this.#at % (2 * this.#width));
    const middle = Math.min(start + this.#width, n);
    const end = Math.min(start + 2 * this.#width, n);
    let { at, left, right } = { at: this.#at, left: this.#left, right: this.#right };
    const stop = Math.min(end, at + moves);
    for (; at < stop; at++) {
      if (left < middle && (right >= end || this.#compare(from[left]!, from[right]!) <= 0)) to[at] = from[left++]!;
      else to[at] = from[right++]!;
    }
    const made = at - this.#at;
    this.#at = at;
    if (at === end) {
      left = end;
      right = Math.min(end + this.#width, n);
    }
    this.#left = left;
    this.#right = right;
    return made;
  }

  /** The indexes in sorted order. Valid only after {@link step} has returned true. */
  get order(): Uint32Array {
    return this.#from;
  }
}
