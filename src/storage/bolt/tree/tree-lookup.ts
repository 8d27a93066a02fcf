/**
 * Point look-ups in the trees of one file. One comparison often takes the place of a way down the tree: what was
 * written together is often read together, as the keys of a folder that was filled at once are when it is listed, so
 * after two neighbours the next entry is tried first; else the last one, which may be what all clients ask for.
 */
import { lastAtOrBelow, shareOfChild } from "../../../codec/bolt/interpolation.ts";
import type { NodePage } from "../../../codec/bolt/node-page.ts";
import { CachedPage } from "../cache/cached-page.ts";
import type { Pager } from "../cache/pager.ts";
import { DEPTH_MAX, type TreeRoot } from "./tree-read.ts";

export class TreeLookup {
  readonly #pager: Pager;
  /** Where the last look-up ended: pages of this tree, if the cache still has them. */
  #tree: TreeRoot | undefined;
  #leaf: CachedPage | undefined;
  #parent: CachedPage | undefined;
  /** Index of the leaf in its parent. */
  #leafIndex: number;
  /** Index of the next entry in the leaf. */
  #next: number;
  /** The last two look-ups found neighbours. */
  #inOrder: boolean;

  constructor(pager: Pager) {
    this.#pager = pager;
    this.#tree = undefined;
    this.#leaf = undefined;
    this.#parent = undefined;
    this.#leafIndex = 0;
    this.#next = 0;
    this.#inOrder = false;
  }

  /** View of the value, valid in this turn, or undefined. Throws BoltDamagedError or FileError. */
  get(tree: TreeRoot, key: Uint8Array): Uint8Array | undefined {
    if (tree === this.#tree) {
      const value = this.#inOrder ? this.#tryNext(key) : this.#tryLast(key);
      if (value !== undefined) return value;
    }
    if (tree.inline === undefined) return this.#descend(tree, key);
    const index = indexOf(tree.inline, key, 0.5);
    return index < 0 ? undefined : tree.inline.value(index);
  }

  #tryLast(key: Uint8Array): Uint8Array | undefined {
    const leaf = this.#leaf!;
    const index = this.#next - 1;
    if (leaf.slot < 0 || leaf.compareKey(index, key) !== 0) return undefined;
    this.#pager.cache.touch(leaf);
    return leaf.value(index);
  }

  #tryNext(key: Uint8Array): Uint8Array | undefined {
    let leaf = this.#leaf!;
    if (leaf.slot < 0) return undefined;
    if (this.#next === leaf.count) {
      const parent = this.#parent;
      const index = this.#leafIndex + 1;
      if (parent === undefined || parent.slot < 0 || index === parent.count) return undefined;
      if (parent.compareKey(index, key) !== 0) return undefined;
      leaf = this.#pager.nextLeaf(parent.child(index));
      if (!leaf.isLeaf) return undefined;
      this.#leaf = leaf;
      this.#leafIndex = index;
      this.#next = 0;
    }
    if (leaf.count === 0 || leaf.compareKey(this.#next, key) !== 0) return undefined;
    this.#pager.cache.touch(leaf);
    return leaf.value(this.#next++);
  }

  #descend(tree: TreeRoot, key: Uint8Array): Uint8Array | undefined {
    const pager = this.#pager;
    let parent: CachedPage | undefined;
    let leafIndex = 0;
    let share = 0.5;
    let page = pager.page(tree.root);
    for (let depth = 0; !page.isLeaf; depth++) {
      if (depth > DEPTH_MAX) throw pager.damaged(page.id, "the tree is too deep");
      parent = page;
      // Nothing bounds the root, and the processor has it cached.
      leafIndex = depth === 0 ? page.childIndex(key) : Math.max(0, lastAtOrBelow(page, key, share));
      share = shareOfChild(page, leafIndex, key);
      const child = pager.lookUp(page.child(leafIndex));
      if (!(child instanceof CachedPage)) return this.#copyFrom(child, key, share);
      page = child;
    }
    const index = indexOf(page, key, share);
    if (index < 0) return undefined;
    this.#inOrder =
      page === this.#leaf
        ? index === this.#next
        : index === 0 && leafIndex === this.#leafIndex + 1 && parent === this.#parent;
    this.#tree = tree;
    this.#leaf = page;
    this.#parent = parent;
    this.#leafIndex = leafIndex;
    this.#next = index + 1;
    return page.value(index);
  }

  /** From a leaf that is only lent, and so no place to go on from. */
  #copyFrom(leaf: NodePage, key: Uint8Array, share: number): Uint8Array | undefined {
    const index = indexOf(leaf, key, share);
    return index < 0 ? undefined : this.#pager.cache.bypass.keep(leaf.value(index));
  }
}

/** -1 when the leaf does not hold the key. `share`: where to begin, from 0 to 1. */
function indexOf(leaf: NodePage, key: Uint8Array, share: number): number {
  const index = lastAtOrBelow(leaf, key, share);
  return index >= 0 && leaf.compareKey(index, key) === 0 ? index : -1;
}
