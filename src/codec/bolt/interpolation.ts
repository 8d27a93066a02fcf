/**
 * Interpolation search in a node page. Revisions lie about evenly between the two separators that bound a page in its
 * parent, so these tell where a key is to be expected. Each step of a binary search in a page that the processor has
 * not cached waits for memory twice, for the element and for its key.
 *
 *   separators 100 and 113, 13 entries, key 105:   entry 5 is tried first, then 1, 2, 4, ... entries further towards the key
 *
 * Keys that lie unevenly take at most twice the steps of a binary search.
 */
import type { NodePage } from "./node-page.ts";

/** Of the keys, behind what the separators have in common. */
const COMPARED_BYTES = 4;

/**
 * How far from separator `index` of a branch to the next one a key lies: 0 to 1. A half for the last child, which has
 * no bound.
 */
export function shareOfChild(branch: NodePage, index: number, key: Uint8Array): number {
  if (index + 1 === branch.count) return 0.5;
  const { bytes } = branch;
  const lowAt = branch.keyStart(index);
  const highAt = branch.keyStart(index + 1);
  const length = Math.min(branch.keyLength(index), branch.keyLength(index + 1), key.length);
  let at = 0;
  while (at < length && bytes[lowAt + at] === bytes[highAt + at]) at++;
  let above = 0;
  let span = 0;
  for (const end = Math.min(length, at + COMPARED_BYTES); at < end; at++) {
    const low = bytes[lowAt + at]!;
    above = above * 256 + key[at]! - low;
    span = span * 256 + bytes[highAt + at]! - low;
  }
  return above <= 0 ? 0 : above >= span ? 1 : above / span;
}

/**
 * Index of the last key that is not above `key`, or -1. `share`, from 0 to 1, says where in the page to begin; the
 * result does not depend on it.
 */
export function lastAtOrBelow(page: NodePage, key: Uint8Array, share: number): number {
  let low = -1;
  let high = page.count;
  let probe = Math.min(high - 1, (share * high) | 0);
  for (let step = 1; high - low > 1; step *= 2) {
    const order = page.compareKey(probe, key);
    if (order === 0) return probe;
    if (order < 0) low = probe;
    else high = probe;
    const half = (high - low) >>> 1;
    probe = order < 0 ? low + Math.min(step, half) : high - Math.min(step, half);
  }
  return low;
}
