/** Checksums of pages: what they find, on each way of reading, and what they must never call damage. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, countOf, dump, NO_KEY, options, PATH, put } from "../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../test/support/memory-disk.ts";
import { withoutChecksums } from "../../../test/support/page-checksums.ts";
import { Prng } from "../../../test/support/prng.ts";
import { utf8 } from "../../base/bytes.ts";
import { META_BYTES, SEALED_META_BYTES } from "../../codec/bolt/meta.ts";
import { Bucket } from "../../core/mvcc/backend.ts";
import { BoltBackend } from "./backend.ts";
import { BoltDamagedError } from "./errors.ts";
import { scrubDatabase } from "./scrub.ts";

const PAGE_BYTES = 1024;
const KEY = utf8("k000700");
const MARK = "the marked value";

/** Short values, long ones, and a bucket with pages of its own beside the inline ones. */
async function filled(marked = MARK): Promise<MemoryDisk> {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 1500, "value ");
  backend.put(Bucket.Key, KEY, utf8(marked));
  for (let i = 0; i < 12; i++) backend.put(Bucket.Meta, utf8(`m${i}`), new Uint8Array(i * 400).fill(i));
  backend.endBatch();
  await backend.close();
  return disk;
}

function diskWith(image: Uint8Array): MemoryDisk {
  const disk = new MemoryDisk();
  disk.setContents(PATH, image);
  return disk;
}

async function scrub(backend: BoltBackend): Promise<void> {
  const reader = backend.pinCommitted();
  try {
    for (let from: number | undefined = 0; from !== undefined; )
      from = await scrubDatabase(reader, { from, isOver: () => true, pause: async () => undefined });
  } finally {
    reader.release();
  }
}

async function snapshotOf(backend: BoltBackend, pieceBytes = 2 * PAGE_BYTES): Promise<Uint8Array> {
  const snapshot = await backend.snapshot();
  snapshot.pieceBytes = pieceBytes;
  const pieces = [];
  for await (const piece of snapshot) pieces.push(piece);
  return new Uint8Array(Buffer.concat(pieces));
}

const READS: Record<string, (backend: BoltBackend) => unknown> = {
  "a look-up": (backend) => backend.get(Bucket.Key, KEY),
  "a scan": countOf,
  "a hash": (backend) => backend.hash(),
  "a snapshot": snapshotOf,
  "a defragmentation": (backend) => backend.defragment(),
  "a scrub": scrub,
  "a commit": (backend) => {
    backend.put(Bucket.Key, utf8("k000700 and more"), KEY);
    backend.endBatch();
    return backend.commit().catch((error: Error) => Promise.reject(error.cause as Error));
  },
};

for (const [kind, value] of Object.entries({ short: MARK, long: "x".repeat(9000) + MARK }))
  for (const [name, read] of Object.entries(READS))
    test(`${name} refuses a ${kind} value that changed on the disk, and the damage is reported once`, async () => {
      const disk = await filled(value);
      const reported: unknown[] = [];
      const backend = await BoltBackend.open(options(disk, { onDamage: (error) => reported.push(error) }));
      const at = Buffer.from(disk.contents(PATH)).indexOf(MARK);
      await backend.file.file.writev([utf8("T")], at);
      await assert.rejects(async () => read(backend), { name: "BoltDamagedError", reason: /^checksum is/ });
      assert.throws(() => backend.get(Bucket.Key, KEY), BoltDamagedError);
      assert.deepEqual(reported, [backend.damage]);
      assert.ok(backend.damage!.offset <= at && at - backend.damage!.offset < value.length + 2 * PAGE_BYTES);
      await backend.close();
    });

for (const [name, read] of Object.entries(READS))
  test(`${name} takes the second read when the first was wrong, and nothing is damaged`, async (t) => {
    const disk = await filled();
    const backend = await BoltBackend.open(options(disk));
    const at = Buffer.from(disk.contents(PATH)).indexOf(MARK);
    const { file } = backend.file;
    const readSync = file.readSync.bind(file);
    let misreads = 0;
    const misread = (into: Uint8Array, position: number): number => {
      const got = readSync(into, position);
      if (at >= position && at < position + got && misreads++ === 0) into[at - position]! ^= 1;
      return got;
    };
    t.mock.method(file, "readSync", misread);
    t.mock.method(file, "read", async (into: Uint8Array, position: number) => misread(into, position));
    const result = await read(backend);
    assert.ok(misreads >= 2, "the page was read again");
    if (result instanceof Uint8Array) assert.ok(Buffer.from(result).includes(MARK));
    assert.equal(backend.damage, undefined);
    await backend.close();
    await (await BoltBackend.open(options(disk))).close();
  });

test("a flipped bit anywhere in a file is refused, or changes nothing that is read", async () => {
  const seed = Number(process.env.SEED ?? 5);
  const random = new Prng(seed);
  const disk = await filled();
  const sound = await BoltBackend.open(options(disk));
  const [hash, { sizeBytes }] = [await sound.hash(), sound];
  await sound.close();
  let refused = 0;
  for (let round = 0; round < 150; round++) {
    const image = disk.contents(PATH).slice();
    const at = 2 * PAGE_BYTES + random.integer(sizeBytes - 2 * PAGE_BYTES);
    image[at]! ^= 1 << random.integer(8);
    const opened = await BoltBackend.open(options(diskWith(image))).catch((error: unknown) => error);
    if (opened instanceof BoltDamagedError) refused++;
    else {
      assert.ok(opened instanceof BoltBackend, `SEED=${seed}, byte ${at}: ${String(opened)}`);
      assert.equal(await opened.hash(), hash, `SEED=${seed}, byte ${at}`);
      await opened.close();
    }
  }
  assert.ok(refused > 120, `${refused}`);
});

test("each lost write of a commit is found, although the page that stays is intact in itself", async () => {
  const disk = await filled();
  const backend = await BoltBackend.open(options(disk));
  let before = disk.contents(PATH);
  for (let round = 0; round < 6; round++) {
    before = disk.contents(PATH).slice();
    put(backend, 700, 701, `round ${round} `);
    await backend.commit();
  }
  await backend.close();
  const after = disk.contents(PATH);
  const reasons: string[] = [];
  for (let at = 2 * PAGE_BYTES; at < before.length; at += PAGE_BYTES) {
    const old = before.subarray(at, at + PAGE_BYTES);
    if (Buffer.compare(old, after.subarray(at, at + PAGE_BYTES)) === 0) continue;
    const image = after.slice();
    image.set(old, at);
    await assert.rejects(BoltBackend.open(options(diskWith(image))), (error) => {
      return error instanceof BoltDamagedError && reasons.push(error.reason) > 0;
    });
  }
  assert.ok(reasons.length >= 3 && reasons.some((reason) => reason.endsWith("a write was lost")), reasons.join("\n"));
});

test("a leaf that is full to its last byte takes no further page, and is covered to that byte", async () => {
  for (let spare = 0; spare <= 5; spare++) {
    const disk = new MemoryDisk();
    const backend = await BoltBackend.open(options(disk));
    backend.put(Bucket.Key, utf8("k"), new Uint8Array(PAGE_BYTES - 33 - spare).fill(7));
    backend.endBatch();
    await backend.commit();
    const { root } = backend.file.state.buckets.get(Bucket.Key)!;
    assert.equal(backend.file.pager.page(root).length, PAGE_BYTES);
    await scrub(backend);
    await backend.close();
    await (await BoltBackend.open(options(disk))).close();
    const image = disk.contents(PATH).slice();
    image[(root + 1) * PAGE_BYTES - 1]! ^= 1;
    await assert.rejects(BoltBackend.open(options(diskWith(image))), BoltDamagedError);
  }
});

test("a file that another program changed is not covered, takes writes, and is covered by a defragmentation", async () => {
  const image = withoutChecksums((await filled()).contents(PATH).slice());
  image.set(utf8("T"), Buffer.from(image).indexOf(MARK));
  const disk = diskWith(image);
  let backend = await BoltBackend.open(options(disk));
  put(backend, 1500, 1600, "later ");
  await backend.close();
  backend = await BoltBackend.open(options(disk));
  const [contents, hash] = [dump(backend), await backend.hash()];
  assert.equal(backend.hasChecksums, false);
  await backend.defragment();
  assert.equal(backend.hasChecksums, true);
  const copy = await snapshotOf(backend);
  await backend.close();
  for (const each of [disk, diskWith(copy)]) {
    const again = await BoltBackend.open(options(each));
    assert.deepEqual([again.hasChecksums, dump(again), await again.hash()], [true, contents, hash]);
    await scrub(again);
    await again.close();
  }
});

test("a seal that is damaged, or left from another transaction, means no checksums and no damage", async () => {
  const disk = await filled();
  const backend = await BoltBackend.open(options(disk));
  const newest = (backend.file.state.meta.txid % 2) * PAGE_BYTES;
  await backend.close();
  const images = Array.from({ length: SEALED_META_BYTES - META_BYTES }, (_, i) => {
    const image = disk.contents(PATH).slice();
    image[newest + META_BYTES + i]! ^= 0x10;
    return image;
  });
  const older = PAGE_BYTES - newest;
  images.push(
    disk
      .contents(PATH)
      .slice()
      .copyWithin(newest + META_BYTES, older + META_BYTES, older + 512),
  );
  for (const image of images) {
    const opened = await BoltBackend.open(options(diskWith(image)));
    assert.deepEqual([opened.hasChecksums, countOf(opened)], [false, 1500]);
    await opened.close();
  }
});

test("snapshots, scrubs and abandoned walks beside commits that reuse pages find no damage", async () => {
  const disk = await filled();
  const backend = await BoltBackend.open(options(disk, { cacheBytes: 0 }));
  const random = new Prng(3);
  const state = { isWriting: true };
  const reading = (async () => {
    let passes = 0;
    for (; state.isWriting; passes++) {
      await scrub(backend);
      await (await BoltBackend.open(options(diskWith(await snapshotOf(backend))))).close();
      const reader = await backend.pin();
      await reader.scanSlices(Bucket.Key, NO_KEY, undefined, () => false);
      reader.release();
    }
    return passes;
  })();
  for (let round = 0; round < 80; round++) {
    const from = random.integer(1400);
    put(backend, from, from + 1 + random.integer(20), "x".repeat(random.integer(2500)));
    await backend.commit();
  }
  state.isWriting = false;
  assert.ok((await reading) > 0);
  assert.equal(backend.damage, undefined);
  await checked(backend);
  await backend.close();
});

test("a scrub finds that both meta pages are gone", async () => {
  const backend = await BoltBackend.open(options(await filled()));
  await backend.file.file.writev([new Uint8Array(PAGE_BYTES)], 0);
  await scrub(backend);
  await backend.file.file.writev([new Uint8Array(PAGE_BYTES)], PAGE_BYTES);
  await assert.rejects(scrub(backend), /neither meta page is valid/);
  await backend.close();
});
