/**
 * Tests page checksums: the corruption that they detect on each read path, and what they must never report as damage.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, countOf, dump, NO_KEY, options, PATH, put } from "../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../test/support/memory-disk.ts";
import { withoutChecksums } from "../../../../test/support/page-checksums.ts";
import { Prng } from "../../../../test/support/prng.ts";
import { utf8 } from "../../../base/bytes.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import { BoltBackend } from "./backend.ts";
import { BoltDamagedError } from "./errors.ts";
import { META_BYTES, SEALED_META_BYTES } from "./format/meta.ts";
import { SalvageReader } from "./salvage-reader.ts";
import { scrubDatabase } from "./scrub.ts";

const PAGE_BYTES = 1024;
const KEY = utf8("k000700");
const MARK = "the marked value";

/** Returns a disk whose database has short and long values, inline buckets, and a bucket with its own pages. */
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
    for (let from: number | undefined = 0; from !== undefined;)
      from = await scrubDatabase(reader, { from, isOver: () => true, pause: async () => undefined });
  } finally {
    reader.release();
  }
}

async function snapshotOf(backend: BoltBackend, chunkBytes = 2 * PAGE_BYTES): Promise<Uint8Array> {
  const snapshot = await backend.snapshot();
  snapshot.chunkBytes = chunkBytes;
  const chunks = [];
  for await (const chunk of snapshot) chunks.push(chunk);
  return new Uint8Array(Buffer.concat(chunks));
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
    test(`${name} rejects a ${kind} value that changed on the disk, and the damage is reported once`, async () => {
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
  test(`${name} uses the second read if the first was corrupt, and reports no damage`, async (t) => {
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

test("a flipped bit anywhere in a file is either detected or changes nothing that is read", async () => {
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

test("each lost write of a commit is detected, although the stale page is valid in itself", async () => {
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

test("a leaf that is full to its last byte needs no extra page, and its checksum covers that byte", async () => {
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

test("a file that another program changed has no checksums, accepts writes, and gets checksums from a defragmentation", async () => {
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

type SealDamage = (image: Uint8Array, seal: number, otherSeal: number) => unknown;
const SEAL_BYTES = SEALED_META_BYTES - META_BYTES;
const flipping =
  (at: number): SealDamage =>
  (image, seal) =>
    (image[seal + at]! ^= 0x10);
const garbling: SealDamage = (image, seal) => image.fill(0xa5, seal, seal + SEAL_BYTES);
const zeroing: SealDamage = (image, seal) => image.fill(0, seal, seal + SEAL_BYTES);
const both =
  (newest: SealDamage, older: SealDamage): SealDamage =>
  (image, seal, other) => [newest(image, seal, other), older(image, other, seal)];
const SEAL_DAMAGE: Record<string, SealDamage> = {
  ...Object.fromEntries(Array.from({ length: SEAL_BYTES }, (_, at) => [`a bit of byte ${at}`, flipping(at)])),
  garbage: garbling,
  zeros: zeroing,
  "the other page's seal": (image, seal, other) => image.copyWithin(seal, other, other + SEAL_BYTES),
  "a bit in both": both(flipping(5), flipping(9)),
  "garbage in both": both(garbling, garbling),
  "zeros beside garbage": both(zeroing, garbling),
  "garbage beside zeros": both(garbling, zeroing),
  "garbage beside an invalid page": both(garbling, (image, seal) => image.fill(0, seal - META_BYTES, seal)),
};

/** Returns a copy of the image in which the newest meta page's seal (its record of the root checksum) is damaged. */
function withSealDamage(image: Uint8Array, damage: SealDamage): Uint8Array {
  const copy = image.slice();
  const newest = (salvageOf(image).metas[0]!.txid % 2) * PAGE_BYTES;
  damage(copy, newest + META_BYTES, PAGE_BYTES - newest + META_BYTES);
  return copy;
}

function salvageOf(image: Uint8Array): SalvageReader {
  const readSync = (into: Uint8Array, at: number): number => {
    const part = image.subarray(at, at + into.length);
    into.set(part);
    return part.length;
  };
  return new SalvageReader({ path: PATH, readSync }, image.length);
}

test("a damaged meta page seal loses no transaction, does not disable verification, and is rewritten", async () => {
  const intact = (await filled()).contents(PATH).slice();
  const [newest] = salvageOf(intact).metas;
  for (const [name, damage] of Object.entries(SEAL_DAMAGE)) {
    const image = withSealDamage(intact, damage);
    const salvage = salvageOf(image);
    assert.deepEqual([salvage.hasChecksums, salvage.metas[0]], [true, newest], name);
    const disk = diskWith(image.slice());
    for (const hadDamagedSeal of [true, false]) {
      const opened = await BoltBackend.open(options(disk));
      assert.deepEqual(
        [opened.hasChecksums, opened.file.hadDamagedSeal, countOf(opened)],
        [true, hadDamagedSeal, 1500],
      );
      await scrub(opened);
      await opened.close();
    }
    for (const at of [Buffer.from(image).indexOf(MARK), (newest!.root + 1) * PAGE_BYTES - 1]) {
      const twice = image.slice();
      twice[at]! ^= 1;
      await assert.rejects(BoltBackend.open(options(diskWith(twice))), BoltDamagedError, name);
    }
  }
});

test("a damaged seal is not mistaken for bbolt's zeros when the root page has lost its checksum too", async () => {
  const intact = (await filled()).contents(PATH).slice();
  const end = (salvageOf(intact).metas[0]!.root + 1) * PAGE_BYTES;
  for (const at of [0, 4, 8]) {
    const image = withSealDamage(intact, flipping(at)).fill(0, end - 4, end);
    await assert.rejects(BoltBackend.open(options(diskWith(image))), BoltDamagedError);
  }
});

test("stray bits in place of the seal do not prevent opening a file without checksums, whichever program wrote its root", async () => {
  const foreign = withoutChecksums((await filled()).contents(PATH).slice());
  const end = (salvageOf(foreign).metas[0]!.root + 1) * PAGE_BYTES;
  const disk = diskWith(foreign.fill(0, end - 4, end).slice());
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 10, "later ");
  await backend.close();
  for (const image of [foreign, disk.contents(PATH)])
    for (const damage of [flipping(0), flipping(7), garbling, both(zeroing, garbling)]) {
      const opened = await BoltBackend.open(options(diskWith(withSealDamage(image, damage))));
      assert.deepEqual([opened.hasChecksums, countOf(opened)], [false, 1500]);
      await opened.close();
    }
});

test("snapshots, scrubs and abandoned walks report no damage while concurrent commits reuse pages", async () => {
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

test("a scrub detects that both meta pages are invalid", async () => {
  const backend = await BoltBackend.open(options(await filled()));
  await backend.file.file.writev([new Uint8Array(PAGE_BYTES)], 0);
  await scrub(backend);
  await backend.file.file.writev([new Uint8Array(PAGE_BYTES)], PAGE_BYTES);
  await assert.rejects(scrub(backend), /neither meta page is valid/);
  await backend.close();
});
