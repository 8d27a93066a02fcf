/**
 * A bitmap with one bit per page, which finds the first run of a given number of set bits in O(log n).
 *
 * A segment tree covers the 32-bit words. Each node stores the longest run of set bits in its range, and the lengths of
 * the runs at its start and end, so that runs that cross its two halves are found too. Node 1 is the root, the children
 * of node i are 2i and 2i + 1, and the second half of the nodes are the leaves, one per word:
 *
 *   bits      1100 0111 | 1110 0000         words of 8 here
 *   leaves    start 2, longest 3, end 3 | start 3, longest 3, end 0
 *   root      start 2, longest 6, end 0
 */
import { assert } from "../../../../base/assert.ts";

const WORD_BITS = 32;

export class PageBitmap {
  /** The number of 32-bit words, always a power of two. */
  #wordCount = 0;
  #words: Int32Array;
  #atStart: Int32Array;
  #longest: Int32Array;
  #atEnd: Int32Array;

  /** All bits start out clear. */
  constructor(bits: number) {
    this.#words = this.#atStart = this.#longest = this.#atEnd = new Int32Array(0);
    this.reserve(bits);
  }

  /** Grows the bitmap to at least `bits` bits. The new bits are clear. */
  reserve(bits: number): void {
    if (bits <= this.#wordCount * WORD_BITS) return;
    const words = this.#words;
    this.#wordCount = 2 ** Math.ceil(Math.log2(Math.max(64, bits / WORD_BITS)));
    this.#words = new Int32Array(this.#wordCount);
    this.#words.set(words);
    this.#atStart = new Int32Array(this.#wordCount * 2);
    this.#longest = new Int32Array(this.#wordCount * 2);
    this.#atEnd = new Int32Array(this.#wordCount * 2);
    this.#refresh(0, words.length - 1);
  }

  has(bit: number): boolean {
    return ((this.#words[bit >>> 5]! >>> (bit & 31)) & 1) !== 0;
  }

  /** Sets a run of bits that are clear. */
  set(first: number, count: number): void {
    this.#flip(first, count, 0);
  }

  /** Clears a run of bits that are set. */
  clear(first: number, count: number): void {
    this.#flip(first, count, -1);
  }

  /** Returns the position of the first run of `count` set bits, or -1 if there is none. */
  firstRun(count: number): number {
    if (this.#longest[1]! < count) return -1;
    let node = 1;
    let start = 0;
    let half = (this.#wordCount * WORD_BITS) / 2;
    for (; node < this.#wordCount; half /= 2) {
      node *= 2;
      if (this.#longest[node]! >= count) continue;
      start += half;
      if (this.#atEnd[node]! + this.#atStart[node + 1]! >= count) return start - this.#atEnd[node]!;
      node++;
    }
    let starts = this.#words[node - this.#wordCount]!;
    for (let length = 1; length < count; length++) starts &= starts >>> 1;
    return start + trailingZeros(starts);
  }

  /** Inverts a run of bits. They must all be clear if `before` is 0, and all set if it is -1. */
  #flip(first: number, count: number, before: number): void {
    if (count === 0) return;
    const last = first + count - 1;
    for (let index = first >>> 5; index <= last >>> 5; index++) {
      let mask = -1;
      if (index === first >>> 5) mask <<= first & 31;
      if (index === last >>> 5) mask &= -1 >>> (31 - (last & 31));
      assert((this.#words[index]! & mask) === (before & mask), "a page is freed once and taken once");
      this.#words[index]! ^= mask;
    }
    this.#refresh(first >>> 5, last >>> 5);
  }

  /** Recomputes the tree nodes that cover these words. */
  #refresh(firstWord: number, lastWord: number): void {
    let from = this.#wordCount + firstWord;
    let to = this.#wordCount + lastWord;
    for (let node = from; node <= to; node++) {
      const word = this.#words[node - this.#wordCount]!;
      let longest = 0;
      for (let rest = word; rest !== 0; rest &= rest << 1) longest++;
      this.#setNode(node, trailingZeros(~word), longest, Math.clz32(~word));
    }
    for (let half = WORD_BITS; from > 1; half *= 2) {
      from >>>= 1;
      to >>>= 1;
      let changed = false;
      for (let node = from; node <= to; node++) changed = this.#join(node, half) || changed;
      // If no node on this level changed, no ancestor can change.
      if (!changed) return;
    }
  }

  /** Recomputes a node from its two children. Returns true if it changed. */
  #join(node: number, half: number): boolean {
    const left = node * 2;
    const right = left + 1;
    const atStart = this.#atStart[left]!;
    const atEnd = this.#atEnd[right]!;
    const across = this.#atEnd[left]! + this.#atStart[right]!;
    return this.#setNode(
      node,
      atStart === half ? half + this.#atStart[right]! : atStart,
      Math.max(this.#longest[left]!, this.#longest[right]!, across),
      atEnd === half ? half + this.#atEnd[left]! : atEnd,
    );
  }

  #setNode(node: number, atStart: number, longest: number, atEnd: number): boolean {
    if (this.#atStart[node] === atStart && this.#longest[node] === longest && this.#atEnd[node] === atEnd) return false;
    this.#atStart[node] = atStart;
    this.#longest[node] = longest;
    this.#atEnd[node] = atEnd;
    return true;
  }
}

/** Returns 32 for a word of 0. */
function trailingZeros(word: number): number {
  return word === 0 ? 32 : 31 - Math.clz32(word & -word);
}
