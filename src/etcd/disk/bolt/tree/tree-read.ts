/**
 * Synchronous, ordered scans of one bucket's tree. The tree is copy-on-write, so its pages do not change during a scan.
 */

import type { Pager } from "../cache/pager.ts";
import type { NodePage } from "../format/node-page.ts";

/**
 * No valid tree is deeper than this (at least two children per branch, at most 2^31 pages). Exceeding it indicates a
 * cycle.
 */
export const DEPTH_MAX = 32;

export type Visit = (key: Uint8Array, value: Uint8Array) => boolean | void;

/** A bucket's root in one transaction: either a root page, or an inline page stored in the root bucket. */
export interface TreeRoot {
  /** The root page's number, or 0 for an inline bucket. */
  readonly root: number;
  readonly inline: NodePage | undefined;
}

/**
 * Visits entries with from <= key < to. Returns true if the scan reached the end of the range. Views are valid for the
 * current turn, like those of `Pager.page`.
 */
export function treeScan(
  pager: Pager,
  tree: TreeRoot,
  from: Uint8Array,
  to: Uint8Array | undefined,
  visit: Visit,
): boolean {
  let isStopped = false;
  /**
   * `low` is the lower bound, or undefined for subtrees after the first leaf. Returns false when the scan is finished.
   */
  const scanPage = (page: NodePage, low: Uint8Array | undefined, depth: number): boolean => {
    if (page.isLeaf) {
      const start = low === undefined ? 0 : page.lowerBound(low);
      const end = leafEnd(page, start, to);
      for (let i = start; i < end && !isStopped; i++) isStopped = visit(page.key(i), page.value(i)) === false;
      return !isStopped && end === page.count;
    }
    if (depth > DEPTH_MAX) throw pager.damaged(page.id, "the tree is too deep");
    const first = low === undefined ? 0 : page.childIndex(low);
    for (let i = first; i < page.count; i++)
      if (!scanPage(pager.page(page.child(i)), i === first ? low : undefined, depth + 1)) return false;
    return true;
  };
  scanPage(tree.inline ?? pager.page(tree.root), from, 0);
  return !isStopped;
}

/** Returns the first index at or after `from` whose key is >= `to`, or the leaf's entry count. */
export function leafEnd(leaf: NodePage, from: number, to: Uint8Array | undefined): number {
  if (to === undefined || (leaf.count > from && leaf.compareKey(leaf.count - 1, to) < 0)) return leaf.count;
  const end = leaf.lowerBound(to);
  return end < from ? from : end;
}
