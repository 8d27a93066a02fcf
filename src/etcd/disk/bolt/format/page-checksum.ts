/**
 * Checksums in the unused end of a branch or leaf page, which bbolt never reads (ADR 0057).
 *
 *   | header | elements | keys and values | zeros | link 0 .. link n-1 | own checksum |
 *
 * - A link (u32) is the checksum of the page that an element points to. Branches have links, and so do the leaves that
 *   hold buckets. It is 0 for an inline bucket, and for a page that another program wrote.
 * - The page's own checksum (u32) is the CRC32C of all bytes before it, including overflow pages. A leaf whose data
 *   extends into the last four bytes stores none, and the link to it covers all its bytes. So no leaf is larger than in
 *   bbolt.
 *
 * The meta page links to the root page (`meta.ts`).
 */
import type { Crc32c } from "../../../../base/crc32c.ts";
import { BUCKET_HEADER_BYTES, u64At } from "./layout.ts";
import type { NodePage } from "./node-page.ts";

export const CHECKSUM_BYTES = 4;
/** The value that stands for "no checksum". A computed checksum never has this value. */
export const NO_CHECKSUM = 0;

/** Returns the bytes that a page must reserve at its end for `links` child checksums and its own checksum. */
export function trailerBytes(links: number): number {
  return links === 0 ? 0 : (links + 1) * CHECKSUM_BYTES;
}

export function hasLinks(page: NodePage): boolean {
  return !page.isLeaf || (page.count > 0 && page.isBucket(0));
}

/** Returns the index in `page.words` of an element's link (the checksum of its child page). */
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

/**
 * Completes a page's checksum. `bodyCrc` is the CRC32C of all but the last four bytes, and `lastWord` is those four
 * bytes.
 */
export function finishChecksum(bodyCrc: number, lastWord: number, crc32c: Crc32c): number {
  const crc = lastWord === bodyCrc ? bodyCrc : crc32c(new Uint8Array(Uint32Array.of(lastWord).buffer), bodyCrc);
  return crc === NO_CHECKSUM ? 1 : crc;
}

/** Computes the checksum of a page's current contents. */
export function pageChecksum(page: NodePage, crc32c: Crc32c): number {
  const bodyEnd = page.at + page.length - CHECKSUM_BYTES;
  return finishChecksum(crc32c(page.bytes.subarray(page.at, bodyEnd), 0), page.words[bodyEnd >>> 2]!, crc32c);
}

/**
 * Returns the checksum stored at the end of a well-formed page, without verifying it. Undefined if there is none: bbolt
 * writes zeros there, and a full leaf has no space for one.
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
