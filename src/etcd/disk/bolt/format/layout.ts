/**
 * The constants of bbolt's file format, version 2 (bbolt 1.5 internal/common), and its page header.
 *
 * A file is an array of pages of one size (the page size of the machine that created it, kept in the meta pages):
 *
 *   page 0, 1   meta pages; the valid one with the higher txid is current; transaction n writes slot n % 2
 *   page 2...   branch, leaf and freelist pages, or free space
 *
 * Every page starts with this header (overflow pages have none of their own):
 *
 *   offset  0  id        u64   its own page number
 *           8  flags     u16   1 branch, 2 leaf, 4 meta, 16 freelist
 *          10  count     u16   elements (freelist: 0xffff = the count is the first u64 of the body)
 *          12  overflow  u32   further pages that belong to this one
 *
 * Numbers are in the machine's byte order, because bbolt memory-maps structs. Typed arrays use the same order.
 */
export const PAGE_HEADER_BYTES = 16;
/** The size of an element, in both leaf and branch pages. */
export const ELEMENT_BYTES = 16;
export const BUCKET_HEADER_BYTES = 16;

export const PageFlag = { Branch: 1, Leaf: 2, Meta: 4, Freelist: 16 } as const;
export type PageFlag = (typeof PageFlag)[keyof typeof PageFlag];

/** Flag of a leaf element whose value is a bucket. */
export const BUCKET_ELEMENT_FLAG = 1;

/** A node splits only if both halves keep at least this many keys. */
export const KEYS_PER_PAGE_MIN = 2;

const PAGE_BYTES_MIN = 1024;
const PAGE_BYTES_MAX = 65536;
/** The exclusive upper limit of page numbers, so that they fit 32-bit arithmetic (8 TB of 4-kB pages). */
export const PAGE_ID_LIMIT = 0x7fffffff;

/** Whether this machine is little-endian. bbolt files use the machine's byte order. */
const LITTLE_ENDIAN: boolean = new Uint8Array(new Uint32Array([1]).buffer)[0] === 1;

/** Returns a view of page memory as 32-bit words. */
export function wordsOf(bytes: Uint8Array): Uint32Array {
  return new Uint32Array(bytes.buffer, bytes.byteOffset, bytes.length >>> 2);
}

export function isPageSize(bytes: number): boolean {
  return bytes >= PAGE_BYTES_MIN && bytes <= PAGE_BYTES_MAX && (bytes & (bytes - 1)) === 0;
}

/** Packs flags and element count into one 32-bit word (word 2 of the page header). */
export function flagsAndCount(flags: number, count: number): number {
  return LITTLE_ENDIAN ? flags | (count << 16) : (flags << 16) | count;
}

export function flagsOf(word: number): number {
  return LITTLE_ENDIAN ? word & 0xffff : word >>> 16;
}

export function countOf(word: number): number {
  return LITTLE_ENDIAN ? word >>> 16 : word & 0xffff;
}

/** Word offset of the low half of a u64; the high half is at `1 - LOW_WORD`. */
export const LOW_WORD: number = LITTLE_ENDIAN ? 0 : 1;

/** Reads the u64 at word index `at`, rounded to the nearest double. */
export function u64At(words: Uint32Array, at: number): number {
  return words[at + LOW_WORD]! + words[at + 1 - LOW_WORD]! * 0x1_0000_0000;
}

export function putU64(words: Uint32Array, at: number, value: number): void {
  words[at + LOW_WORD] = value % 0x1_0000_0000;
  words[at + 1 - LOW_WORD] = Math.floor(value / 0x1_0000_0000);
}
