/**
 * bbolt's branch and leaf pages: zero-copy reading, validation, search and writing.
 *
 * The page header is followed by `count` elements of 16 bytes, and then by the keys and values. `pos` is an offset from
 * the start of its element.
 *
 *   leaf element     flags u32 | pos u32 | keySize u32 | valueSize u32     key, then value, at pos
 *   branch element   pos u32 | keySize u32 | page u64                      key = the child's first key
 *
 * Invariants of the pages that we write: keys are strictly ascending; a separator (a branch's key) equals its child's
 * first key, because bbolt locates the child by it when writing; a branch has at least two children, because bbolt's
 * rebalance panics with fewer; keys and values are stored in element order, without gaps.
 */
import {
  BUCKET_ELEMENT_FLAG,
  countOf,
  ELEMENT_BYTES,
  flagsAndCount,
  flagsOf,
  LOW_WORD,
  PAGE_HEADER_BYTES,
  PageFlag,
} from "./layout.ts";

/**
 * A branch or leaf page in memory. It is a range of a larger buffer, of which `bytes` and `words` are two views. The
 * offset `at` is a multiple of 4.
 */
export class NodePage {
  readonly id: number;
  readonly bytes: Uint8Array;
  readonly words: Uint32Array;
  /** Byte offset of the page in `bytes`. */
  readonly at: number;
  /** The page's size in bytes, including its overflow pages. */
  readonly length: number;
  /** The number of elements. Set by {@link readHeader}, or by the code that writes the page. */
  count = 0;
  isLeaf = true;

  constructor(id: number, bytes: Uint8Array, words: Uint32Array, at: number, length: number) {
    this.id = id;
    this.bytes = bytes;
    this.words = words;
    this.at = at;
    this.length = length;
  }

  /** Sets `count` and `isLeaf` from the page header. */
  readHeader(): void {
    const word = this.words[(this.at >>> 2) + 2]!;
    this.count = countOf(word);
    this.isLeaf = (flagsOf(word) & PageFlag.Leaf) !== 0;
  }

  /** Returns the index in `words` at which an element starts. */
  element(index: number): number {
    return (this.at + PAGE_HEADER_BYTES + index * ELEMENT_BYTES) >>> 2;
  }

  keyStart(index: number): number {
    const element = this.element(index);
    return (element << 2) + (this.isLeaf ? this.words[element + 1]! : this.words[element]!);
  }

  keyLength(index: number): number {
    const element = this.element(index);
    return this.isLeaf ? this.words[element + 2]! : this.words[element + 1]!;
  }

  /** Returns an element's key as a view of the page. */
  key(index: number): Uint8Array {
    const start = this.keyStart(index);
    return this.bytes.subarray(start, start + this.keyLength(index));
  }

  /** Returns an element's value as a view of the page. For leaves only. */
  value(index: number): Uint8Array {
    const element = this.element(index);
    const start = (element << 2) + this.words[element + 1]! + this.words[element + 2]!;
    return this.bytes.subarray(start, start + this.words[element + 3]!);
  }

  /** Whether an element's value is a bucket. For leaves only. */
  isBucket(index: number): boolean {
    return (this.words[this.element(index)]! & BUCKET_ELEMENT_FLAG) !== 0;
  }

  /** Returns the page number of an element's child. For branches only. */
  child(index: number): number {
    return this.words[this.element(index) + 2 + LOW_WORD]!;
  }

  /** Returns the total size of an element's key and value in bytes. */
  dataSize(index: number): number {
    const element = this.element(index);
    return this.isLeaf ? this.words[element + 2]! + this.words[element + 3]! : this.words[element + 1]!;
  }

  /** Compares the key at `index` with `key`. The result is negative, 0 or positive. */
  compareKey(index: number, key: Uint8Array): number {
    const words = this.words;
    const bytes = this.bytes;
    const element = (this.at + PAGE_HEADER_BYTES + index * ELEMENT_BYTES) >>> 2;
    const skip = this.isLeaf ? 1 : 0;
    const start = (element << 2) + words[element + skip]!;
    const length = words[element + skip + 1]!;
    const n = length < key.length ? length : key.length;
    for (let i = 0; i < n; i++) {
      const d = bytes[start + i]! - key[i]!;
      if (d !== 0) return d;
    }
    return length - key.length;
  }

  /** Returns the index of the first key >= `key`, or `count` if there is none. */
  lowerBound(key: Uint8Array): number {
    return search(this, key, -1);
  }

  /** Index of the child whose range holds `key`: the last separator <= key, or the first child. */
  childIndex(key: Uint8Array): number {
    const above = search(this, key, 0);
    return above === 0 ? 0 : above - 1;
  }
}

/**
 * Binary search. With `order` 0 it returns the index of the first key > `key`, and with -1 that of the first key >=
 * `key`.
 *
 * All keys between two bounds share the bounds' common prefix, so the bytes that both bounds share with `key` are not
 * compared again. This halves the search time for revision keys, which start with five zero bytes.
 */
function search(page: NodePage, key: Uint8Array, order: number): number {
  const { words, bytes } = page;
  const skip = page.isLeaf ? 1 : 0;
  const firstElement = (page.at + PAGE_HEADER_BYTES) >>> 2;
  const keyLength = key.length;
  let low = 0;
  let high = page.count;
  let lowShared = 0;
  let highShared = 0;
  while (low < high) {
    const middle = (low + high) >>> 1;
    const element = firstElement + middle * (ELEMENT_BYTES / 4);
    const start = (element << 2) + words[element + skip]!;
    const length = words[element + skip + 1]!;
    const end = length < keyLength ? length : keyLength;
    let shared = lowShared < highShared ? lowShared : highShared;
    while (shared < end && bytes[start + shared] === key[shared]) shared++;
    const difference = shared < end ? bytes[start + shared]! - key[shared]! : length - keyLength;
    if (difference <= order) {
      low = middle + 1;
      lowShared = shared;
    } else {
      high = middle;
      highShared = shared;
    }
  }
  return low;
}

export interface NodeBounds {
  /** The number of pages in the file. Child page numbers must be below it. */
  readonly pageCount: number;
  /**
   * True for the page of an inline bucket. Such a page has id 0, may be empty, and ends where the bucket's value ends.
   */
  readonly inline: boolean;
}

/**
 * Reads and validates the page header and the element table, so that later reads stay inside the page. Returns a
 * description of the defect, or undefined if there is none.
 */
export function checkNodePage(page: NodePage, bounds: NodeBounds): string | undefined {
  const words = page.words;
  const head = page.at >>> 2;
  const id = words[head + LOW_WORD]!;
  if (!bounds.inline && (id !== page.id || words[head + 1 - LOW_WORD] !== 0)) return `page says that it is page ${id}`;
  const flags = flagsOf(words[head + 2]!);
  if (flags !== PageFlag.Leaf && flags !== PageFlag.Branch) return `page flags ${flags} are neither leaf nor branch`;
  if (bounds.inline && flags !== PageFlag.Leaf) return "an inline bucket must be a leaf";
  page.readHeader();
  const count = page.count;
  const tableEnd = PAGE_HEADER_BYTES + count * ELEMENT_BYTES;
  if (tableEnd > page.length) return `${count} elements do not fit in ${page.length} bytes`;
  if (!page.isLeaf && count === 0) return "a branch without children";
  for (let i = 0; i < count; i++) {
    const element = head + ((PAGE_HEADER_BYTES + i * ELEMENT_BYTES) >>> 2);
    const offset = PAGE_HEADER_BYTES + i * ELEMENT_BYTES;
    const skip = page.isLeaf ? 1 : 0;
    const start = offset + words[element + skip]!;
    const keyLength = words[element + skip + 1]!;
    const valueLength = page.isLeaf ? words[element + 3]! : 0;
    if (keyLength === 0) return `element ${i} has an empty key`;
    if (start < tableEnd || start + keyLength + valueLength > page.length)
      return `element ${i} lies outside of the page (${start} + ${keyLength} + ${valueLength} of ${page.length})`;
    if (page.isLeaf) continue;
    const child = words[element + 2 + LOW_WORD]!;
    if (words[element + 3 - LOW_WORD] !== 0 || child < 2 || child >= bounds.pageCount)
      return `element ${i} points to page ${child}, which is not between 2 and ${bounds.pageCount}`;
    if (child === page.id) return `element ${i} points to its own page`;
  }
  return undefined;
}

/** Writes a page header at byte offset `at` of `words`. */
export function writePageHeader(
  words: Uint32Array,
  at: number,
  id: number,
  flags: number,
  count: number,
  overflow: number,
): void {
  const head = at >>> 2;
  words[head + LOW_WORD] = id;
  words[head + 1 - LOW_WORD] = 0;
  words[head + 2] = flagsAndCount(flags, count);
  words[head + 3] = overflow;
}

/** Returns the number of overflow pages, as stated in the page header. */
export function overflowOf(words: Uint32Array, at: number): number {
  return words[(at >>> 2) + 3]!;
}
