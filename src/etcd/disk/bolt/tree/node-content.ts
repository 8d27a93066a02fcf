/**
 * A B+ tree node while a commit modifies it, represented as a list of references to its entries. Existing entries stay
 * in their source pages, which are pinned until the node is written. New entries stay in the commit's sorted changes
 * (`TreeOps`). Each entry's bytes are thus copied only once, into the final page.
 */

import type { CachedPage } from "../cache/cached-page.ts";
import { ELEMENT_BYTES, KEYS_PER_PAGE_MIN, PAGE_HEADER_BYTES } from "../format/layout.ts";
import { NodePage } from "../format/node-page.ts";
import { CHECKSUM_BYTES, trailerBytes } from "../format/page-checksum.ts";
import { lengthOfKey, lengthOfValue, type TreeOps } from "./tree-ops.ts";

export class NodeContent {
  /** The node's height: 0 for a leaf, otherwise one more than its children. */
  readonly level: number;
  /** For each entry, the page that holds it, or undefined if it is in the commit's changes. */
  readonly source: (NodePage | undefined)[] = [];
  /** For each entry, its index in the source page or in the commit's changes. */
  readonly index: number[] = [];
  /** The page number of each child. Empty for a leaf. */
  readonly child: number[] = [];
  /** For each entry, the size of its key and value. */
  readonly dataSize: number[] = [];
  /** The encoded size of the node, including the header and the element table. */
  size: number = PAGE_HEADER_BYTES;
  /** True if the node has lost entries, and so may need rebalancing. */
  shrunk = false;
  /** The pages that must stay in memory until this node is written. */
  readonly pinned: CachedPage[] = [];
  #firstKeys: FirstKeys | undefined;

  constructor(level: number) {
    this.level = level;
  }

  get count(): number {
    return this.index.length;
  }

  pin(page: CachedPage): void {
    page.pins++;
    this.pinned.push(page);
  }

  unpin(): void {
    for (const page of this.pinned) page.pins--;
    this.pinned.length = 0;
  }

  /** Appends references to a leaf's entries from index `from` up to `to`. */
  addLeafEntries(page: NodePage, from: number, to: number): void {
    const words = page.words;
    let element = page.element(from);
    for (let i = from; i < to; i++, element += ELEMENT_BYTES / 4) {
      const size = words[element + 2]! + words[element + 3]!;
      this.source.push(page);
      this.index.push(i);
      this.dataSize.push(size);
      this.size += ELEMENT_BYTES + size;
    }
  }

  addOp(ops: TreeOps, at: number): void {
    const size = lengthOfKey(ops.keys.at(at)!) + lengthOfValue(ops.values.at(at)!);
    this.source.push(undefined);
    this.index.push(at);
    this.dataSize.push(size);
    this.size += ELEMENT_BYTES + size;
  }

  /** Adds a child whose first key is the key at `index` in `source`, which is the old parent or the child itself. */
  addChild(source: NodePage, index: number, child: number): void {
    const size = source.keyLength(index);
    this.source.push(source);
    this.index.push(index);
    this.child.push(child);
    this.dataSize.push(size);
    this.size += ELEMENT_BYTES + size;
  }

  /**
   * Adds a newly written page as a child. The page is pinned for its first key. The key is copied instead if the page
   * is large, or if too many pages are pinned already, which happens because a tree's last branch gets all the leaves
   * that a commit appends.
   */
  addWritten(page: CachedPage): void {
    const isOneOfMany = this.pinned.length >= PINNED_PAGES_MAX;
    if (page.length <= KEPT_BYTES_MAX && !isOneOfMany) {
      this.pin(page);
      this.addChild(page, 0, page.id);
      return;
    }
    if (this.#firstKeys?.hasSpaceFor(page) !== true)
      this.#firstKeys = new FirstKeys(page, isOneOfMany ? PINNED_PAGES_MAX : 1);
    this.addChild(this.#firstKeys, this.#firstKeys.add(page), page.id);
  }

  /** Removes the last child and returns its page number. */
  popChild(): number {
    this.source.pop();
    this.index.pop();
    this.size -= ELEMENT_BYTES + this.dataSize.pop()!;
    return this.child.pop()!;
  }

  /** Removes the first child and returns its page number. */
  shiftChild(): number {
    this.source.shift();
    this.index.shift();
    this.size -= ELEMENT_BYTES + this.dataSize.shift()!;
    return this.child.shift()!;
  }

  /** Appends the entries of a right neighbour on the same level, and takes over its pins. */
  append(right: NodeContent): void {
    for (let i = 0; i < right.index.length; i++) {
      this.source.push(right.source[i]);
      this.index.push(right.index[i]!);
      this.dataSize.push(right.dataSize[i]!);
    }
    for (const child of right.child) this.child.push(child);
    this.size += right.size - PAGE_HEADER_BYTES;
    this.shrunk ||= right.shrunk;
    for (const page of right.pinned) this.pinned.push(page);
    right.pinned.length = 0;
  }
}

/** Pages larger than this are evicted from the cache as soon as they are written. */
export const KEPT_BYTES_MAX = 65536;

/** The maximum number of newly written children that a node keeps pinned. */
const PINNED_PAGES_MAX = 256;

/** Copies of the first keys of child pages, for use as separator keys. They are laid out like a leaf page. */
class FirstKeys extends NodePage {
  readonly #capacity: number;
  #end: number;

  /** Allocates space for `capacity` keys as long as the first key of `page`. */
  constructor(page: NodePage, capacity: number) {
    const tableEnd = PAGE_HEADER_BYTES + capacity * ELEMENT_BYTES;
    const words = new Uint32Array((tableEnd + capacity * page.keyLength(0) + 3) >>> 2);
    super(page.id, new Uint8Array(words.buffer), words, 0, words.byteLength);
    this.#capacity = capacity;
    this.#end = tableEnd;
  }

  hasSpaceFor(page: NodePage): boolean {
    return this.count < this.#capacity && this.#end + page.keyLength(0) <= this.length;
  }

  /** Copies the first key of `page`, and returns the index of the copy. */
  add(page: NodePage): number {
    const element = this.element(this.count);
    this.words[element + 1] = this.#end - (element << 2);
    this.words[element + 2] = page.keyLength(0);
    this.bytes.set(page.key(0), this.#end);
    this.#end += page.keyLength(0);
    return this.count++;
  }
}

/**
 * Returns how many entries, starting at `from`, go into the next page by bbolt's split rule (node.go splitTwo,
 * splitIndex). A node with up to four entries, or smaller than a page, is never split. Otherwise the page takes at
 * least two entries, fills up to the threshold, and leaves at least two. With `hasLinks`, the children's checksums
 * count towards the size.
 */
export function entriesOfNextPage(
  dataSize: readonly number[],
  from: number,
  sizeLeft: number,
  rule: { readonly pageSize: number; readonly fillPercent: number; readonly hasLinks?: boolean },
): number {
  const left = dataSize.length - from;
  const hasLinks = rule.hasLinks === true;
  if (left <= KEYS_PER_PAGE_MIN * 2 || sizeLeft + trailerBytes(hasLinks ? left : 0) < rule.pageSize) return left;
  const threshold = Math.floor(rule.pageSize * rule.fillPercent);
  let size = PAGE_HEADER_BYTES;
  let taken = 0;
  for (let i = 0; i < left - KEYS_PER_PAGE_MIN; i++) {
    taken = i;
    const entry = ELEMENT_BYTES + dataSize[from + i]! + (hasLinks ? CHECKSUM_BYTES : 0);
    if (i >= KEYS_PER_PAGE_MIN && size + entry > threshold) break;
    size += entry;
  }
  return taken;
}
