/** Tests opening damaged files, and files that are not databases. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clock, countOf, options, PATH, put } from "../../../../test/support/disk-backend.ts";
import { fuzzRounds } from "../../../../test/support/fuzz-rounds.ts";
import { MemoryDisk } from "../../../../test/support/memory-disk.ts";
import { withoutChecksums } from "../../../../test/support/page-checksums.ts";
import { Prng } from "../../../../test/support/prng.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import { BoltBackend } from "./backend.ts";
import { PageCache } from "./cache/page-cache.ts";
import { Pager } from "./cache/pager.ts";
import { checkBoltFile } from "./checker.ts";
import { BoltDamagedError, BoltUnsupportedError } from "./errors.ts";

async function opened(image: Uint8Array): Promise<unknown> {
  const disk = new MemoryDisk();
  disk.setContents(PATH, image);
  try {
    const backend = await BoltBackend.open(options(disk));
    countOf(backend);
    await backend.close();
    return undefined;
  } catch (error) {
    return error;
  }
}

/** Returns a closed, valid database and its file's bytes. */
async function soundDatabase(): Promise<{ readonly backend: BoltBackend; readonly image: Uint8Array }> {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 2000, "value ");
  for (let i = 0; i < 20; i++) backend.put(Bucket.Meta, utf8(`m${i}`), new Uint8Array(i * 200));
  backend.endBatch();
  await backend.close();
  return { backend, image: disk.contents(PATH) };
}

test("a file that is not a database is rejected with its path and a reason", async () => {
  const { backend, image: sound } = await soundDatabase();
  const cases: [string, Uint8Array, RegExp][] = [
    ["text", utf8("this is not a database".repeat(100)), /data\/db: not a bbolt database: meta page 0: magic/],
    ["cut in the first page", sound.slice(0, 100), /cut: it has 100 bytes/],
    ["cut in the middle", sound.slice(0, 30_000), /cut: it has 30000 bytes, its meta page counts/],
    ["cut by a byte", sound.slice(0, backend.sizeBytes - 1), /the file is cut/],
    ["both checksums wrong", flipped(flipped(sound, 20 + 44), 1024 + 20 + 44), /checksum does not match/],
    ["other version", flipped(flipped(sound, 20), 1024 + 20), /version is/],
  ];
  for (const [name, image, reason] of cases) {
    const error = await opened(image);
    assert.ok(error instanceof BoltDamagedError, `${name}: ${String(error)}`);
    assert.match(error.message, reason, name);
    assert.equal(error.path, PATH);
  }
});

test("a database that has lost both meta pages is not mistaken for an uncreated one, however small it is", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 2000, "value ");
  await backend.close();
  const small = disk.contents(PATH).slice(0, backend.sizeBytes).fill(0, 0, 2048);
  const large = Buffer.concat([new Uint8Array(1 << 20), small]);
  const halved = small.slice().fill(0, 0, small.length >> 1);
  for (const image of [small, halved, large])
    assert.ok((await opened(image)) instanceof BoltDamagedError, `${image.length}`);
});

function flipped(bytes: Uint8Array, at: number): Uint8Array {
  const out = bytes.slice();
  out[at]! ^= 0xff;
  return out;
}

test("a page that is in two trees is rejected, because a write to one tree would change the other", async () => {
  const { backend, image: sound } = await soundDatabase();
  const { buckets } = backend.file.state;
  const image = withoutChecksums(Buffer.from(sound));
  // In the root bucket, a bucket's name is followed by the number of its root page.
  const bucket = (name: string, root: Bucket): Buffer =>
    Buffer.concat([utf8(name), new Uint8Array(Uint32Array.of(buckets.get(root)!.root).buffer)]);
  const found = image.indexOf(bucket("meta", Bucket.Meta));
  assert.ok(found > 0);
  bucket("meta", Bucket.Key).copy(image, found);
  assert.match(String(await opened(image)), /^BoltDamagedError: .*page is used twice/);
});

test("a damaged older meta page loses nothing, and a damaged newer one falls back to the previous transaction", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 10, "a");
  await backend.commit();
  put(backend, 0, 10, "b");
  await backend.commit();
  const slot = backend.file.state.meta.txid % 2;
  await backend.close();
  for (const [bad, value] of [
    [slot, "a3"],
    [1 - slot, "b3"],
  ] as const) {
    const other = new MemoryDisk();
    other.setContents(PATH, flipped(disk.contents(PATH), bad * 1024 + 40));
    const again = await BoltBackend.open(options(other));
    assert.equal(utf8Text(again.get(Bucket.Key, utf8("k000003"))!), value);
    await again.close();
  }
});

test("damage anywhere gives a typed error or goes unnoticed, but never causes a crash, a hang or an untyped error", async () => {
  const seed = Number(process.env.SEED ?? 11);
  const random = new Prng(seed);
  const { image: sound } = await soundDatabase();
  let refused = 0;
  for (let i = 0; i < fuzzRounds(600); i++) {
    // Without checksums, the structural checks alone must make the file safe to read.
    const image = i % 4 === 0 ? sound.slice() : withoutChecksums(sound.slice());
    const words = new Uint32Array(image.buffer);
    const page = 2 + random.integer(image.length / 1024 - 2);
    for (let changes = 1 + random.integer(3); changes > 0; changes--) {
      const at = page * 1024 + random.integer(random.chance(0.5) ? 64 : 1024);
      if (random.chance(0.5)) image[at] = random.integer(256);
      // Write a small number, which is plausible as a page ID, count or offset.
      else words[at >>> 2] = random.integer(300);
    }
    if (random.chance(0.1))
      image.copyWithin(page * 1024, (2 + random.integer(50)) * 1024, (3 + random.integer(50)) * 1024);
    const error = await opened(image);
    if (error === undefined) continue;
    refused++;
    assert.ok(
      error instanceof BoltDamagedError || error instanceof BoltUnsupportedError,
      `seed ${seed}, image ${i}: ${String((error as Error).stack)}`,
    );
    const disk = new MemoryDisk();
    disk.setContents(PATH, image);
    await checkBoltFile(await disk.open(PATH, "read"), clock);
  }
  assert.ok(refused > 100, `${refused}`);
});

test("a page that claims more overflow pages than fit in memory is rejected with its location", async () => {
  const file = await new MemoryDisk().open(PATH, "write");
  const pager = new Pager(file, new PageCache({ clock, cacheBytes: 0, pageSize: 4096 }), 2 ** 21);
  const header = new Uint32Array([3, 0, 0, 2 ** 20]);
  await file.writev([new Uint8Array(header.buffer), new Uint8Array(4080)], 3 * 4096);
  assert.throws(() => pager.page(3), /page 3 at offset 12288: 1048576 overflow pages are more than/);
});
