/** Reading one bucket's tree synchronously and in order. The pages do not change under it (copy-on-write). */
import type { NodePage } from "../../../codec/bolt/node-page.ts";
import type { Pager } from "../cache/pager.ts";

/** Deeper than any sound tree (two children a branch, 2^31 pages): a cycle. */
export const DEPTH_MAX = 32;

export type Visit = (key: Uint8Array, value: Uint8Array) => boolean | void;

/** A bucket as one transaction sees it: a root page, or a page inside of the root bucket. */
export interface TreeRoot {
  /** 0 when inline. */
  readonly root: number;
  readonly inline: NodePage | undefined;
}

/**
 * Visits entries with from <= key < to; true when it reached the end of the range. Views are good as long as those of
 * `Pager.page`.
 */
export function treeScan(
  pager: Pager,
  tree: TreeRoot,
  from: Uint8Array,
  to: Uint8Array | undefined,
  visit: Visit,
): boolean {
  let isStopped = false;
  /** `low`: undefined for what lies behind the first leaf. False when there is nothing more to visit. */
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

/** First index at or after `from` that is not below `to`. */
export function leafEnd(leaf: NodePage, from: number, to: Uint8Array | undefined): number {
  if (to === undefined || (leaf.count > from && leaf.compareKey(leaf.count - 1, to) < 0)) return leaf.count;
  const end = leaf.lowerBound(to);
  return end < from ? from : end;
}
