/**
 * The other storage tests rely on the checker reporting no problems. These tests verify that it finds planted damage.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, clock, options, PATH, put } from "../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../test/support/memory-disk.ts";
import { BoltBackend } from "./backend.ts";
import { checkBoltFile } from "./checker.ts";
import { decodeBucketValue } from "./format/bucket-value.ts";
import { flagsAndCount, PAGE_HEADER_BYTES, PageFlag, putU64, wordsOf } from "./format/layout.ts";
import { decodeMeta, encodeMeta, type Meta } from "./format/meta.ts";
import { NodePage } from "./format/node-page.ts";
import { FreePages } from "./freelist/free-pages.ts";

const PAGE_BYTES = 1024;

/** A database image to corrupt, with one three-level tree. */
class Image {
  bytes: Uint8Array;
  readonly meta: Meta;
  /** Pages that no tree uses. */
  readonly unused: readonly number[];

  constructor(bytes: Uint8Array, unused: readonly number[]) {
    const metas = [0, PAGE_BYTES].map((at) => decodeMeta(bytes.subarray(at))).filter((result) => result.ok);
    this.bytes = bytes;
    this.meta = metas.map(({ meta }) => meta).sort((a, b) => b.txid - a.txid)[0]!;
    this.unused = unused;
  }

  static async create(): Promise<Image> {
    const disk = new MemoryDisk();
    const backend = await BoltBackend.open(options(disk));
    for (const text of ["replaced ", "value "]) {
      put(backend, 0, 2000, text);
      await backend.commit();
    }
    await backend.close();
    const reopened = await BoltBackend.open(options(disk));
    const free = reopened.file.freePages;
    const unused = Array.from({ length: free.pageCount }, (_, id) => id).filter((id) => free.isFree(id));
    const image = new Image(disk.contents(PATH), unused);
    await reopened.close();
    return image;
  }

  page(id: number): NodePage {
    const page = new NodePage(id, this.bytes, wordsOf(this.bytes), id * PAGE_BYTES, PAGE_BYTES);
    page.readHeader();
    return page;
  }

  /** Returns the page that is reached by following these child indexes from the tree's root. */
  below(...path: number[]): NodePage {
    const buckets = this.page(this.meta.root);
    const values = Array.from({ length: buckets.count }, (_, i) => decodeBucketValue(buckets.value(i), Infinity));
    const root = Math.max(...values.map((value) => (value.ok ? value.bucket.root : 0)));
    return path.reduce((page, index) => this.page(page.child(index)), this.page(root));
  }

  setChild(page: NodePage, index: number, child: number): void {
    putU64(page.words, page.element(index) + 2, child);
  }

  setCount(page: NodePage, count: number): void {
    page.words[page.at / 4 + 2] = flagsAndCount(page.isLeaf ? PageFlag.Leaf : PageFlag.Branch, count);
  }

  /** Writes a freelist of these pages into the first unused page. */
  setFreelist(pages: readonly number[]): void {
    const freelist = this.unused[0]!;
    const words = wordsOf(this.bytes).subarray((freelist * PAGE_BYTES) / 4);
    words.set([flagsAndCount(PageFlag.Freelist, pages.length), 0], 2);
    for (const [i, page] of pages.entries()) putU64(words, PAGE_HEADER_BYTES / 4 + 2 * i, page);
    for (const slot of [0, 1]) encodeMeta({ ...this.meta, freelist }, this.bytes.subarray(slot * PAGE_BYTES), slot);
  }

  async problems(freeInMemory?: readonly number[]): Promise<string> {
    const disk = new MemoryDisk();
    disk.setContents(PATH, this.bytes);
    const free = freeInMemory && new FreePages(this.meta.pageCount);
    for (const page of freeInMemory ?? []) free!.add(page, 1);
    return (await checkBoltFile(await disk.open(PATH, "read"), clock, free)).problems.join("\n");
  }
}

const lastKey = (page: NodePage): Uint8Array => page.key(page.count - 1);

/** Writes a valid freelist and returns its words, starting at the page header. */
function freelistHead(image: Image): Uint32Array {
  image.setFreelist(image.unused.slice(1));
  return wordsOf(image.bytes).subarray((image.unused[0]! * PAGE_BYTES) / 4);
}

const DAMAGES: [problem: RegExp, plant: (image: Image) => unknown][] = [
  [/^meta page 0: checksum does not match$/, ({ bytes }) => bytes[64]!++],
  [/no valid meta page/, ({ bytes }) => bytes.fill(0, 0, 2 * PAGE_BYTES)],
  [/the file has 8192 bytes/, (image) => (image.bytes = image.bytes.slice(0, 8192))],
  [/key 1 is not above the one before/, (image) => image.below(0, 0).key(1).set(image.below(0, 0).key(0))],
  [/is not below the next key of the parent/, (image) => lastKey(image.below(0, 0)).set(image.below(0, 1).key(0))],
  [/the first key is below that of its parent/, (image) => image.below(0, 1).key(0).fill(0)],
  [/^key: page \d+: separator 0 is not the first key of page \d+$/, (image) => image.below().key(0).fill(0)],
  [/page \d+ is empty/, (image) => image.setCount(image.below(0, 1), 0)],
  [/branch page \d+ has 1 children/, (image) => image.setCount(image.below(0), 1)],
  [/^key: leaves lie on different levels/, (image) => image.setChild(image.below(), 0, image.below(0, 0).id)],
  [/is used more than once/, (image) => image.setChild(image.below(0), 1, image.below(0, 0).id)],
  [/is no bucket/, (image) => wordsOf(image.bytes).set([0], image.page(image.meta.root).element(0))],
  [/is free twice/, (image) => image.setFreelist([...image.unused.slice(1), image.unused[1]!])],
  [/is free and in use/, (image) => image.setFreelist([...image.unused.slice(1), image.meta.root])],
  [/is neither free nor in use/, (image) => image.setFreelist(image.unused.slice(2))],
  [/the freelist at page \d+ is out of bounds/, (image) => freelistHead(image).set([1_000_000], 3)],
  [/the freelist at page \d+: /, (image) => freelistHead(image).set([flagsAndCount(PageFlag.Leaf, 0)], 2)],
  [/holds page 1, which is out of bounds/, (image) => image.setFreelist([...image.unused.slice(1), 1])],
];

test("the checker finds no problems in a valid file, with or without a stored freelist", async () => {
  const image = await Image.create();
  assert.equal(await image.problems(image.unused), "");
  image.setFreelist(image.unused.slice(1));
  assert.equal(await image.problems(), "");
});

test("the checker reports each kind of damage", async () => {
  const { bytes, unused } = await Image.create();
  for (const [problem, plant] of DAMAGES) {
    const image = new Image(bytes.slice(), unused);
    plant(image);
    assert.match(await image.problems(), problem);
  }
});

test("the checker reports pages that the in-memory free list has leaked or would allocate twice", async () => {
  const image = await Image.create();
  const { unused, meta } = image;
  assert.equal(await image.problems(unused.slice(1)), `page ${unused[0]} is lost: neither in use nor free in memory`);
  assert.equal(await image.problems([...unused, meta.root]), `page ${meta.root} is in use, and free in memory`);
});

test("a stored freelist's own pages count as used when the file is opened, and the first commit does not leak them", async () => {
  const image = await Image.create();
  const [freelist, ...listed] = image.unused;
  image.setFreelist(listed);
  const disk = new MemoryDisk();
  disk.setContents(PATH, image.bytes);
  const backend = await BoltBackend.open(options(disk));
  assert.equal(backend.file.freePages.isFree(freelist!), false);
  put(backend, 0, 10, "new ");
  await backend.commit();
  await checked(backend);
  await backend.close();
});
