/**
 * A read-only list that may create its items on demand, so that millions of items need no object each. Arrays satisfy
 * this interface.
 */
export interface Sequence<Item> {
  readonly length: number;
  /**
   * Returns the item at `index`, from 0 to length - 1. Two calls may return equal items that are not the same object.
   */
  at(index: number): Item | undefined;
}

/** Returns the items in [from, to) as an array. */
export function itemsOf<Item>(sequence: Sequence<Item>, from: number = 0, to: number = sequence.length): Item[] {
  const items: Item[] = [];
  for (let i = from; i < to; i++) items.push(sequence.at(i) as Item);
  return items;
}

/**
 * Binary search: returns the position of the last element of the ascending `starts` that is at most `index`, or -1 if
 * there is none.
 */
export function lastAtOrBelow(starts: readonly number[], index: number): number {
  let low = 0;
  let high = starts.length;
  while (low < high) {
    const middle = (low + high) >>> 1;
    if (starts[middle]! <= index) low = middle + 1;
    else high = middle;
  }
  return low - 1;
}
