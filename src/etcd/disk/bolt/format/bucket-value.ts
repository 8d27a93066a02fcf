/**
 * The value that bbolt stores under a bucket's name in the root tree.
 *
 *   offset 0  root      u64   page of the bucket's tree, or 0: the bucket is inline
 *          8  sequence  u64
 *         16  page            only if inline: a leaf page with id 0, without its unused end
 *
 * A bucket is inline if it consists of one leaf of at most a quarter of a page.
 */

import { BUCKET_HEADER_BYTES, PAGE_HEADER_BYTES, PAGE_ID_LIMIT, putU64, u64At } from "./layout.ts";
import { checkNodePage, NodePage } from "./node-page.ts";

export interface BucketValue {
  /** The root page of the bucket's tree, or 0 for an inline bucket. */
  readonly root: number;
  readonly sequence: number;
  /** The single leaf of an inline bucket, copied out of the value. */
  readonly inline: NodePage | undefined;
}

export type BucketValueResult =
  { readonly ok: true; readonly bucket: BucketValue } | { readonly ok: false; readonly reason: string };

/** Decodes a bucket value. It copies the bytes, because values are not aligned for access as 32-bit words. */
export function decodeBucketValue(value: Uint8Array, pageCount: number): BucketValueResult {
  if (value.length < BUCKET_HEADER_BYTES) return { ok: false, reason: `bucket value of ${value.length} bytes` };
  const padded = new Uint8Array((value.length + 7) & ~7);
  padded.set(value);
  const words = new Uint32Array(padded.buffer);
  const root = u64At(words, 0);
  const sequence = u64At(words, 2);
  if (root !== 0) {
    if (root < 2 || root >= pageCount || root >= PAGE_ID_LIMIT)
      return { ok: false, reason: `bucket root ${root} is not below the page count ${pageCount}` };
    return { ok: true, bucket: { root, sequence, inline: undefined } };
  }
  const length = value.length - BUCKET_HEADER_BYTES;
  if (length < PAGE_HEADER_BYTES) return { ok: false, reason: `inline bucket of ${length} bytes` };
  const inline = new NodePage(0, padded, words, BUCKET_HEADER_BYTES, length);
  const reason = checkNodePage(inline, { pageCount, inline: true });
  if (reason !== undefined) return { ok: false, reason: `inline bucket: ${reason}` };
  for (let i = 0; i < inline.count; i++)
    if (inline.isBucket(i)) return { ok: false, reason: "inline bucket: holds a bucket" };
  return { ok: true, bucket: { root: 0, sequence, inline } };
}

/** Writes the 16-byte bucket header. An inline page may follow it; otherwise the header is the whole value. */
export function writeBucketHeader(words: Uint32Array, root: number, sequence: number): void {
  putU64(words, 0, root);
  putU64(words, 2, sequence);
}
