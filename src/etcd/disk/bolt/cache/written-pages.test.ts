/** Tests the bytes that a commit writes besides keys and values, which none of this server's readers would reveal. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { options, PATH, put } from "../../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../../test/support/memory-disk.ts";
import { withoutChecksums } from "../../../../../test/support/page-checksums.ts";
import { utf8 } from "../../../../base/bytes.ts";
import { Bucket } from "../../../state/mvcc/backend.ts";
import { BoltBackend } from "../backend.ts";
import { decodeBucketValue } from "../format/bucket-value.ts";
import { wordsOf } from "../format/layout.ts";
import { decodeMeta } from "../format/meta.ts";
import { NodePage } from "../format/node-page.ts";

const PAGE_BYTES = 1024;

function pageOf(image: Uint8Array, id: number): NodePage {
  const page = new NodePage(id, image, wordsOf(image), id * PAGE_BYTES, PAGE_BYTES);
  page.readHeader();
  return page;
}

/** Returns the values of the root bucket in the newest transaction, as views of the image. */
function bucketValues(image: Uint8Array): Uint8Array[] {
  const metas = [0, PAGE_BYTES].map((at) => decodeMeta(image.subarray(at))).filter((result) => result.ok);
  const root = pageOf(image, metas.sort((a, b) => b.meta.txid - a.meta.txid)[0]!.meta.root);
  return Array.from({ length: root.count }, (_, i) => root.value(i));
}

function bucketsOf(image: Uint8Array) {
  const results = bucketValues(image).map((value) => decodeBucketValue(value, Infinity));
  return results.filter((result) => result.ok).map(({ bucket }) => bucket);
}

test("a bucket keeps the sequence that another program gave it, whether it is inline or has pages", async () => {
  const disk = new MemoryDisk();
  const write = async (text: string): Promise<Uint8Array> => {
    const backend = await BoltBackend.open(options(disk));
    backend.put(Bucket.Meta, utf8("small"), utf8(text));
    put(backend, 0, 200, text);
    await backend.close();
    return disk.contents(PATH);
  };
  const image = withoutChecksums(await write("old"));
  for (const value of bucketValues(image)) value[8] = 7;
  disk.setContents(PATH, image);
  const kinds = bucketsOf(await write("new")).map(({ root, sequence }) => `${root ? "pages" : "inline"} ${sequence}`);
  assert.deepEqual(new Set(kinds), new Set(["pages 7", "inline 7"]));
});

test("after its last entry, a page holds zeros and checksums instead of stale memory", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk, { cacheBytes: 64 * PAGE_BYTES }));
  for (const length of [60, 47, 31, 13, 1]) {
    put(backend, 0, 1000, "x".repeat(length));
    await backend.commit();
  }
  await backend.close();
  const image = disk.contents(PATH);
  const ids = bucketsOf(image).flatMap(({ root }) => (root === 0 ? [] : [root]));
  for (const id of ids) {
    const page = pageOf(image, id);
    const end = page.keyStart(page.count - 1) + page.dataSize(page.count - 1);
    const checksumBytes = 4 * (page.isLeaf ? 1 : 1 + page.count);
    assert.ok(
      image.subarray(end, page.at + PAGE_BYTES - checksumBytes).every((byte) => byte === 0),
      `page ${id}`,
    );
    if (!page.isLeaf) for (let i = 0; i < page.count; i++) ids.push(page.child(i));
  }
  assert.ok(ids.length > 20);
});
