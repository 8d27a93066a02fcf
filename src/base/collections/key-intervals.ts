/** A set of key ranges. */

/**
 * A set of keys stored as sorted, merged ranges.
 *
 * Keys are latin1 strings. A range is [key, end), or the single key if `end` is omitted. A range whose end is at or
 * before its key is empty.
 */
export class KeyIntervals {
  /** Alternating starts and exclusive ends, in ascending order. The intervals neither touch nor overlap. */
  #bounds: string[] = [];

  add(key: string, end: string = `${key}\0`): void {
    if (end <= key) return;
    const bounds = this.#bounds;
    // Merge all intervals from the first that ends at or after `key` up to the last that starts at or before `end`.
    const first = 2 * this.#countUntil((i) => bounds[i + 1]! >= key);
    let last = first;
    let from = key;
    let to = end;
    for (; last < bounds.length && bounds[last]! <= end; last += 2) {
      if (bounds[last]! < from) from = bounds[last]!;
      if (bounds[last + 1]! > to) to = bounds[last + 1]!;
    }
    bounds.splice(first, last - first, from, to);
  }

  /** Whether the whole range is in the set. An empty range counts as covered if its key is. */
  covers(key: string, end: string = key): boolean {
    const bounds = this.#bounds;
    const begun = this.#countUntil((i) => bounds[i]! > key);
    const last = bounds[2 * begun - 1];
    return last !== undefined && key < last && end <= last;
  }

  /** Whether any key of the range is in the set. */
  overlaps(key: string, end: string): boolean {
    const bounds = this.#bounds;
    const next = bounds[2 * this.#countUntil((i) => bounds[i + 1]! > key)];
    return next !== undefined && next < end && key < end;
  }

  /**
   * Binary search for the number of intervals before the first that satisfies the predicate. The predicate receives the
   * index of an interval's start in `#bounds`.
   */
  #countUntil(isPast: (at: number) => boolean): number {
    let low = 0;
    let high = this.#bounds.length / 2;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isPast(2 * middle)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
