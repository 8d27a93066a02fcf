/** The contents of a newly created database file. */
import { assert } from "../../../base/assert.ts";
import { crc32c } from "../crc32c.ts";
import { isPageSize } from "./format/layout.ts";
import { encodeMeta } from "./format/meta.ts";
import { NodePage } from "./format/node-page.ts";
import { sealPage } from "./format/page-checksum.ts";
import { writeEmptyBuckets } from "./tree/bucket-state.ts";

/** The default page size of a new file. */
export const DEFAULT_PAGE_BYTES = 4096;

/** Returns the two meta pages and a root page with these buckets, all empty. */
export function emptyDatabase(pageSize: number, buckets: readonly string[]): Uint8Array {
  assert(isPageSize(pageSize), "a page size that bbolt knows");
  const bytes = new Uint8Array(pageSize * 3);
  const root = new NodePage(2, bytes, new Uint32Array(bytes.buffer), pageSize * 2, pageSize);
  const rootChecksum = sealPage(root, writeEmptyBuckets(buckets, root), crc32c);
  const meta = { pageSize, root: 2, sequence: 0, freelist: undefined, pageCount: 3, rootChecksum };
  encodeMeta({ ...meta, txid: 0 }, bytes);
  encodeMeta({ ...meta, txid: 1 }, bytes.subarray(pageSize));
  return bytes;
}
