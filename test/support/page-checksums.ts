/**
 * Makes a database file look as if bbolt had written it last, for tests that edit its pages as another program would.
 */
import { decodeMeta, META_BYTES, SEALED_META_BYTES } from "../../src/etcd/disk/bolt/format/meta.ts";

/** Clears the seals of both meta pages, in place. */
export function withoutChecksums<Image extends Uint8Array>(image: Image): Image {
  const first = decodeMeta(new Uint8Array(image.subarray(0, META_BYTES)));
  if (!first.ok) throw new Error(first.reason);
  for (const at of [0, first.meta.pageSize]) image.fill(0, at + META_BYTES, at + SEALED_META_BYTES);
  return image;
}
