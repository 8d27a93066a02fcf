/**
 * Point lookups in the trees of one file. The position of the last lookup is cached, so that one comparison often
 * replaces a descent from the root. Keys that were written together are often read together, as when a prefix that was
 * filled at once is listed. So after two lookups of adjacent entries, the next entry is tried first. Otherwise the last
 * entry is tried, since it may be a hot key.
 */

import { CachedPage } from "../cache/cached-page.ts";
import type { Pager } from "../cache/pager.ts";
import { lastAtOrBelow, positionInChild } from "../format/interpolation.ts";
import type { NodePage } from "../format/node-page.ts";
import { DEPTH_MAX, type TreeRoot } from "./tree-read.ts";

export class TreeLookup {
  readonly #pager: Pager;
  /** The tree, leaf and parent page of the last lookup. The pages may have been evicted since. */
  #tree: TreeRoot | undefined;
  #leaf: CachedPage | undefined;
  #parent: CachedPage | undefined;
  /** Index of the leaf in its parent. */
  #leafIndex = 0;
  /** Index of the next entry in the leaf. */
  #next = 0;
  /** True if the last two lookups found adjacent entries. */
  #inOrder = false;

  constructor(pager: Pager) {
    this.#pager = pager;
  }

  /**
   * Returns a view of the value, valid for the current turn, or undefined if the key is absent. Throws BoltDamagedError
   * or FileError.
   */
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
      // Use binary search in the root: it has no key bounds to interpolate between, and is in the CPU cache anyway.
      leafIndex = depth === 0 ? page.childIndex(key) : Math.max(0, lastAtOrBelow(page, key, share));
      share = positionInChild(page, leafIndex, key);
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

  /**
   * Copies the value out of a leaf in the cache's bypass buffer. Such a leaf is temporary, so its position is not
   * cached.
   */
  #copyFrom(leaf: NodePage, key: Uint8Array, share: number): Uint8Array | undefined {
    const index = indexOf(leaf, key, share);
    return index < 0 ? undefined : this.#pager.cache.bypass.keep(leaf.value(index));
  }
}

/** Returns the key's index in the leaf, or -1. `share` is its estimated relative position, from 0 to 1. */
function indexOf(leaf: NodePage, key: Uint8Array, share: number): number {
  const index = lastAtOrBelow(leaf, key, share);
  return index >= 0 && leaf.compareKey(index, key) === 0 ? index : -1;
}
