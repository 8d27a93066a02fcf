/**
 * Checksums in the unused end of a branch or leaf page, which bbolt never reads (ADR 0057).
 *
 *   | header | elements | keys and values | zeros | link 0 .. link n-1 | own checksum |
 *
 * - A link (u32) is the checksum of the page that an element points to. Branches have links, and so do the leaves that
 *   hold buckets. It is 0 for an inline bucket, and for a page that another program wrote.
 * - The own checksum (u32) is the CRC32C of all bytes before it, overflow pages included. A leaf whose data reaches
 *   into the last four bytes has none, and its link covers all its bytes. So no leaf is larger than bbolt's.
 *
 * The meta page links to the root page (`meta.ts`).
 */
import type { Crc32c } from "../crc32c.ts";
import { BUCKET_HEADER_BYTES, u64At } from "./layout.ts";
import type { NodePage } from "./node-page.ts";

export const CHECKSUM_BYTES = 4;
/** No page has this checksum. */
export const NO_CHECKSUM = 0;

/** Bytes that a page with so many links must leave unused. */
export function trailerBytes(links: number): number {
  return links === 0 ? 0 : (links + 1) * CHECKSUM_BYTES;
}

export function hasLinks(page: NodePage): boolean {
  return !page.isLeaf || (page.count > 0 && page.isBucket(0));
}

/** Index in `page.words` of an element's link. */
export function linkWord(page: NodePage, index: number): number {
  return ((page.at + page.length) >>> 2) - 1 - page.count + index;
}

/** The page that an element points to; 0 for an inline bucket. Only for pages with links. */
export function linkedPage(page: NodePage, index: number): number {
  if (!page.isLeaf) return page.child(index);
  const header = new Uint32Array(BUCKET_HEADER_BYTES / 4);
  new Uint8Array(header.buffer).set(page.value(index).subarray(0, BUCKET_HEADER_BYTES));
  return u64At(header, 0);
}

/** A page's checksum, from the CRC32C of all but its last four bytes, and those bytes as a word. */
export function finishChecksum(bodyCrc: number, lastWord: number, crc32c: Crc32c): number {
  const crc = lastWord === bodyCrc ? bodyCrc : crc32c(new Uint8Array(Uint32Array.of(lastWord).buffer), bodyCrc);
  return crc === NO_CHECKSUM ? 1 : crc;
}

/** The checksum of a page as it is. */
export function pageChecksum(page: NodePage, crc32c: Crc32c): number {
  const bodyEnd = page.at + page.length - CHECKSUM_BYTES;
  return finishChecksum(crc32c(page.bytes.subarray(page.at, bodyEnd), 0), page.words[bodyEnd >>> 2]!, crc32c);
}

/**
 * The own checksum of a well-formed page, right or wrong. bbolt leaves zeros there, and a full leaf has no space for
 * it.
 */
export function storedChecksum(page: NodePage): number | undefined {
  const stored = page.words[((page.at + page.length) >>> 2) - 1];
  return stored === NO_CHECKSUM || dataEndOf(page) > page.at + page.length - CHECKSUM_BYTES ? undefined : stored;
}

/** Where the last element's data ends, as an offset in `page.bytes`. */
export function dataEndOf(page: NodePage): number {
  return page.count === 0 ? page.at : page.keyStart(page.count - 1) + page.dataSize(page.count - 1);
}

/**
 * Writes the page's own checksum if there is space after `dataEnd`, an offset in `page.bytes`. Returns the checksum.
 */
export function sealPage(page: NodePage, dataEnd: number, crc32c: Crc32c): number {
  const bodyEnd = page.at + page.length - CHECKSUM_BYTES;
  const bodyCrc = crc32c(page.bytes.subarray(page.at, bodyEnd), 0);
  if (dataEnd <= bodyEnd) page.words[bodyEnd >>> 2] = bodyCrc;
  return finishChecksum(bodyCrc, page.words[bodyEnd >>> 2]!, crc32c);
}
