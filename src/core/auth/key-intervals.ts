/**
 * A set of keys given as ranges, merged and sorted: what the permissions of a user cover (etcd uses an interval tree,
 * pkg/adt).
 *
 * Keys are latin1 strings. A range is [key, end), without an end the single key; one whose end is not behind its key is
 * empty. `endOfRange` gives the end of a range in a request.
 */
export class KeyIntervals {
  /** Begin and end (exclusive) in turn; ascending, neither touching nor overlapping. */
  #bounds: string[] = [];

  add(key: string, end: string = `${key}\0`): void {
    if (end <= key) return;
    const bounds = this.#bounds;
    // The first interval that ends at or behind the new one's begin, and the first that begins behind its end.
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

  /** Whether the whole range is in the set; an empty range is when its key is. */
  covers(key: string, end: string = key): boolean {
    const bounds = this.#bounds;
    const begun = this.#countUntil((i) => bounds[i]! > key);
    const last = bounds[2 * begun - 1];
    return last !== undefined && key < last && end <= last;
  }

  /** How many intervals stand before the first that is behind something; `isBehind` gets the place of its begin. */
  #countUntil(isBehind: (at: number) => boolean): number {
    let low = 0;
    let high = this.#bounds.length / 2;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (isBehind(2 * middle)) high = middle;
      else low = middle + 1;
    }
    return low;
  }
}
