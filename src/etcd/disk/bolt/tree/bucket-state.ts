/** The in-memory state of a transaction's buckets, and their encoding as values in bbolt's root bucket. */
import { assert } from "../../../../base/assert.ts";
import { compareBytes, utf8 } from "../../../../base/bytes.ts";
import { writeBucketHeader } from "../format/bucket-value.ts";
import { BUCKET_ELEMENT_FLAG, BUCKET_HEADER_BYTES, PAGE_HEADER_BYTES, PageFlag } from "../format/layout.ts";
import type { Meta } from "../format/meta.ts";
import { NodePage, writePageHeader } from "../format/node-page.ts";
import { trailerBytes } from "../format/page-checksum.ts";
import { encodeEntries } from "./entry-encoding.ts";
import { NodeContent } from "./node-content.ts";
import type { TreeOps } from "./tree-ops.ts";
import type { TreeRoot } from "./tree-read.ts";

/** A bucket as of one transaction. */
export interface BucketState {
  readonly name: string;
  /** The root page's number, or 0 for an inline bucket. */
  readonly root: number;
  readonly sequence: number;
  readonly inline: NodePage | undefined;
}

/** The immutable state of one transaction. */
export interface TransactionState {
  readonly meta: Meta;
  /** The buckets, in byte order of their names. */
  readonly buckets: ReadonlyMap<string, BucketState>;
}

/** The empty tree that stands in for a bucket that does not exist yet. */
export const EMPTY_BUCKET: TreeRoot & { readonly inline: NodePage } = { root: 0, inline: emptyInlinePage() };

function emptyInlinePage(): NodePage {
  const words = new Uint32Array((BUCKET_HEADER_BYTES + PAGE_HEADER_BYTES) / 4);
  writePageHeader(words, BUCKET_HEADER_BYTES, 0, PageFlag.Leaf, 0, 0);
  const page = new NodePage(0, new Uint8Array(words.buffer), words, BUCKET_HEADER_BYTES, PAGE_HEADER_BYTES);
  page.readHeader();
  return page;
}

/** Encodes a small leaf for an inline bucket into a new buffer, leaving space for the bucket header before it. */
export function inlinePage(content: NodeContent, ops: TreeOps): NodePage {
  const words = new Uint32Array((BUCKET_HEADER_BYTES + content.size + 3) >>> 2);
  const bytes = new Uint8Array(words.buffer);
  const page = new NodePage(
    0,
    bytes,
    words,
    BUCKET_HEADER_BYTES,
    content.count === 0 ? PAGE_HEADER_BYTES : content.size,
  );
  writePageHeader(words, BUCKET_HEADER_BYTES, 0, PageFlag.Leaf, content.count, 0);
  page.readHeader();
  encodeEntries(page, content, { from: 0, count: content.count, ops, elementFlags: 0 });
  return page;
}

/** Encodes the value of a bucket's entry in the root bucket. */
export function bucketValue(bucket: BucketState): Uint8Array {
  if (bucket.inline === undefined) {
    const words = new Uint32Array(BUCKET_HEADER_BYTES / 4);
    writeBucketHeader(words, bucket.root, bucket.sequence);
    return new Uint8Array(words.buffer);
  }
  const value = bucket.inline.bytes.slice(0, BUCKET_HEADER_BYTES + bucket.inline.length);
  const header = new Uint32Array(BUCKET_HEADER_BYTES / 4);
  writeBucketHeader(header, 0, bucket.sequence);
  value.set(new Uint8Array(header.buffer));
  return value;
}

/** Fills a page with the root bucket of a database whose buckets are all empty. Returns the end offset of its data. */
export function writeEmptyBuckets(names: readonly string[], page: NodePage): number {
  const keys = names.map(utf8).sort(compareBytes);
  const value = bucketValue({ name: "", root: 0, sequence: 0, inline: EMPTY_BUCKET.inline });
  const ops = { keys, values: keys.map(() => value) };
  const content = new NodeContent(0);
  for (let i = 0; i < keys.length; i++) content.addOp(ops, i);
  assert(content.size + trailerBytes(keys.length) <= page.length, "the names of the buckets fit into a page");
  writePageHeader(page.words, page.at, page.id, PageFlag.Leaf, keys.length, 0);
  return encodeEntries(page, content, { from: 0, count: keys.length, ops, elementFlags: BUCKET_ELEMENT_FLAG });
}

export function inByteOrder(buckets: ReadonlyMap<string, BucketState>): Map<string, BucketState> {
  return new Map([...buckets].sort((a, b) => compareBytes(utf8(a[0]), utf8(b[0]))));
}
