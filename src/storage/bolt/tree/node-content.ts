/**
 * A node while a commit works on it: a list of where its entries are. Entries that exist already stay in the pages they
 * came from (pinned until the node is written), new ones in the sorted changes; bytes move once, into the page that is
 * written.
 */

import { ELEMENT_BYTES, KEYS_PER_PAGE_MIN, PAGE_HEADER_BYTES } from "../../../codec/bolt/layout.ts";
import { NodePage } from "../../../codec/bolt/node-page.ts";
import { CHECKSUM_BYTES, trailerBytes } from "../../../codec/bolt/page-checksum.ts";
import type { CachedPage } from "../cache/cached-page.ts";
import { lengthOfKey, lengthOfValue, type TreeOps } from "./tree-ops.ts";

export class NodeContent {
  /** 0 = leaf; else children are of one level less. */
  readonly level: number;
  /** Page that holds an entry; undefined: it is in `ops`. */
  readonly source: (NodePage | undefined)[];
  /** Index in the source page, or in `ops`. */
  readonly index: number[];
  /** Page of each child; empty in leaves. */
  readonly child: number[];
  /** Bytes of key and value of each entry. */
  readonly dataSize: number[];
  /** Bytes of the whole node with header and elements. */
  size: number;
  /** It lost entries: it may be too small now. */
  shrunk: boolean;
  /** Pages that must stay in memory until this was written. */
  readonly pinned: CachedPage[];
  #firstKeys: FirstKeys | undefined;

  constructor(level: number) {
    this.level = level;
    this.source = [];
    this.index = [];
    this.child = [];
    this.dataSize = [];
    this.size = PAGE_HEADER_BYTES;
    this.shrunk = false;
    this.pinned = [];
    this.#firstKeys = undefined;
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

  /** Takes over entries from..to of a leaf. */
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

  /** Adds a child whose first key is the key at `index` of `source`: the old parent or the child itself. */
  addChild(source: NodePage, index: number, child: number): void {
    const size = source.keyLength(index);
    this.source.push(source);
    this.index.push(index);
    this.child.push(child);
    this.dataSize.push(size);
    this.size += ELEMENT_BYTES + size;
  }

  /**
   * Adds a page that was just written. A large one is not kept in memory for its key, nor is one of very many: the last
   * branch of a tree gets all the leaves that a commit appends.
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

  /** Takes the last child off and returns its page number. */
  popChild(): number {
    this.source.pop();
    this.index.pop();
    this.size -= ELEMENT_BYTES + this.dataSize.pop()!;
    return this.child.pop()!;
  }

  /** Takes the first child off and returns its page number. */
  shiftChild(): number {
    this.source.shift();
    this.index.shift();
    this.size -= ELEMENT_BYTES + this.dataSize.shift()!;
    return this.child.shift()!;
  }

  /** Appends the entries of a right neighbour of the same level, which gives its pins away. */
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

/** Larger pages leave memory as soon as they are written. */
export const KEPT_BYTES_MAX = 65536;

/** A node keeps so many of its new children in memory. */
const PINNED_PAGES_MAX = 256;

/** Copies of the first keys of pages, laid out as a leaf, to take separators from. */
class FirstKeys extends NodePage {
  readonly #capacity: number;
  #end: number;

  /** Has space for so many keys like that of `page`. */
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

  /** Returns the index of the copy. */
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
 * How many of the entries from `from` on go into the next page: bbolt's split rule (node.go splitTwo, splitIndex). Up
 * to four entries are never split, nor what is smaller than a page; else a page takes at least two entries, fills up to
 * the threshold and leaves at least two. With `hasLinks` the checksums of the children count too.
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
