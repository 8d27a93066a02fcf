/**
 * Interpolation search in a branch or leaf page. Revision keys are spread about evenly between the two separator keys
 * that bound a page in its parent, so the separators predict a key's position. This saves CPU cache misses: each step
 * of a binary search in an uncached page costs two, one for the element and one for its key.
 *
 *   separators 100 and 113, 13 entries, key 105:
 *   probe entry 5 first, then move towards the key in steps of 1, 2, 4, ... entries
 *
 * With unevenly spread keys, the search takes at most twice the steps of a binary search.
 */
import type { NodePage } from "./node-page.ts";

/** How many key bytes after the common prefix of the two separators are used to estimate a position. */
const COMPARED_BYTES = 4;

/**
 * Estimates the relative position of `key` between separator `index` of a branch and the next separator, from 0 to 1.
 * Returns 0.5 for the last child, which has no upper bound.
 */
export function positionInChild(branch: NodePage, index: number, key: Uint8Array): number {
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
 * Returns the index of the last key <= `key`, or -1. `share`, from 0 to 1, is the relative position in the page at
 * which the search starts. It affects only the speed.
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
