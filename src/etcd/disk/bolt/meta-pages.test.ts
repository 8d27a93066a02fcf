/**
 * Tests damage to one of the two meta pages. It loses at most the newest transaction, never the tree, and nothing after
 * a commit with `bothMetaPages`.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { crashImage, MemoryDisk } from "../../../../test/support/memory-disk.ts";
import { Prng } from "../../../../test/support/prng.ts";
import { freshSeed } from "../../../../test/support/seed.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import { BoltBackend } from "./backend.ts";
import type { BackendOptions } from "./backend-options.ts";
import { readMeta } from "./bolt-open.ts";
import { checkBoltFile } from "./checker.ts";
import { decodeMeta, encodeMeta } from "./format/meta.ts";

const clock = new NodeClock();
const PATH = "data/db";
const PAGE_BYTES = 1024;
const SEED = freshSeed();

function options(disk: MemoryDisk, extra: Partial<BackendOptions> = {}): BackendOptions {
  const settings = { pageSize: PAGE_BYTES, cacheBytes: 1 << 20, batchIntervalMs: 1e6 };
  return { fileSystem: disk, clock, logger: SILENT_LOGGER, path: PATH, ...settings, ...extra };
}

function dump(backend: BoltBackend): string {
  const out: string[] = [];
  for (const bucket of [Bucket.Meta, Bucket.Key])
    backend.scan(bucket, new Uint8Array(0), undefined, (key, value) => {
      out.push(`${utf8Text(key)}=${value.length}${utf8Text(value).slice(0, 4)}`);
    });
  return out.join();
}

/** Returns a copy of the image with one bit of a meta page flipped. */
function damaged(image: Uint8Array, slot: number, random: Prng): Uint8Array {
  const out = image.slice();
  const at = slot * PAGE_BYTES + 16 + random.integer(64);
  out[at] = out[at]! ^ (1 << random.integer(8));
  return out;
}

async function contentOf(image: Uint8Array): Promise<string> {
  const disk = new MemoryDisk();
  disk.setContents(PATH, image);
  const backend = await BoltBackend.open(options(disk));
  const { problems } = await checkBoltFile(backend.file.file, clock, backend.file.freePages);
  assert.deepEqual(
    problems.filter((problem) => !problem.startsWith("meta page 0")),
    [],
  );
  const content = dump(backend);
  await backend.close();
  return content;
}

function change(backend: BoltBackend, random: Prng, text: string): void {
  for (let i = 0; i < 80; i++)
    backend.put(Bucket.Key, utf8(`k${random.integer(300)}`), utf8(text.repeat(1 + random.integer(60))));
  for (let i = 0; i < 40; i++) backend.delete(Bucket.Key, utf8(`k${random.integer(300)}`));
  backend.put(Bucket.Meta, utf8("round"), utf8(text));
  backend.endBatch();
}

test("after a power loss at any moment and damage to either meta page, the file loses at most one transaction", async (t) => {
  t.diagnostic(`SEED=${SEED}`);
  const random = new Prng(SEED);
  const disk = new MemoryDisk({ recording: true });
  let backend = await BoltBackend.open(options(disk));
  const contents = [""];
  const ends = [disk.events(PATH).length];
  for (let round = 0; round < 30; round++) {
    if (round % 7 === 6) {
      await backend.close();
      backend = await BoltBackend.open(options(disk));
    }
    change(backend, random, `${round}.`);
    await backend.commit({ bothMetaPages: random.chance(0.2) });
    contents.push(dump(backend));
    ends.push(disk.events(PATH).length);
  }
  await backend.close();
  const events = disk.events(PATH);
  let behind = 0;
  for (let i = 0; i < 500; i++) {
    const cut = ends[1]! + random.integer(events.length - ends[1]! + 1);
    const last = ends.findLastIndex((end) => end <= cut);
    const image = crashImage(events.slice(0, cut), random);
    const sound = [0, 1].every((slot) => decodeMeta(image.subarray(slot * PAGE_BYTES)).ok);
    if (!sound) continue;
    const found = contents.indexOf(await contentOf(damaged(image, random.integer(2), random)));
    assert.ok(found >= last - 1 && found <= last + 1, `SEED=${SEED}, image ${i}, cut ${cut}: ${found}, not ${last}`);
    if (found === last - 1) behind++;
  }
  assert.ok(behind > 50, "the older meta page counted now and then");
});

test("a commit with bothMetaPages survives damage to either meta page, even if it had nothing new to write", async () => {
  const random = new Prng(SEED);
  for (const later of [true, false]) {
    const disk = new MemoryDisk();
    const backend = await BoltBackend.open(options(disk));
    change(backend, random, "before.");
    await backend.commit();
    change(backend, random, "last.");
    if (later) await backend.commit();
    const expected = dump(backend);
    await backend.commit({ bothMetaPages: true });
    assert.equal(backend.file.isInBothMetaPages, true);
    const image = disk.contents(PATH);
    for (const slot of [0, 1]) assert.equal(await contentOf(damaged(image, slot, random)), expected);
    change(backend, random, "after.");
    await backend.commit();
    await backend.close();
  }
});

test("bothMetaPages is honoured when other callers wait for the same commit", async () => {
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  change(backend, new Prng(SEED), "a.");
  await Promise.all([backend.commit({ bothMetaPages: true }), backend.commit()]);
  assert.equal(backend.file.isInBothMetaPages, true);
  await backend.close();
});

test("neither meta page of a defragmented file points to an incomplete copy", async () => {
  const random = new Prng(SEED);
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  for (let round = 0; round < 5; round++) {
    change(backend, random, `${round}.`);
    await backend.commit();
  }
  const expected = dump(backend);
  await backend.defragment();
  await backend.close();
  const image = disk.contents(PATH);
  for (const slot of [0, 1]) assert.equal(await contentOf(damaged(image, slot, random)), expected);
});

test("a damaged meta page is reported with its offset, and repaired by the next commit", async () => {
  const random = new Prng(SEED);
  const disk = new MemoryDisk();
  const first = await BoltBackend.open(options(disk));
  change(first, random, "a.");
  await first.close();
  const slot = first.file.state.meta.txid % 2;
  disk.setContents(PATH, damaged(disk.contents(PATH), slot, random));
  const reported: unknown[] = [];
  const logger = {
    ...SILENT_LOGGER,
    warn: (message: string, fields: unknown) => void reported.push([message, fields]),
  };
  const backend = await BoltBackend.open(options(disk, { logger }));
  assert.match(JSON.stringify(reported), new RegExp(`meta page.*data/db.*"offset":${slot * PAGE_BYTES}`));
  change(backend, random, "b.");
  await backend.close();
  const image = disk.contents(PATH);
  for (const each of [0, 1]) assert.ok(decodeMeta(image.subarray(each * PAGE_BYTES)).ok);
});

test("a damaged meta page is repaired even without writes, since the other one may be damaged next", async () => {
  const disk = new MemoryDisk();
  await (await BoltBackend.open(options(disk))).close();
  disk.setContents(PATH, damaged(disk.contents(PATH), 0, new Prng(SEED)));
  await (await BoltBackend.open(options(disk))).close();
  assert.ok(decodeMeta(disk.contents(PATH)).ok);
});

test("a second meta page with a different page size is ignored, even if it is newer", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  change(backend, new Prng(1), "kept.");
  await backend.commit({ bothMetaPages: true });
  await backend.close();
  const image = disk.contents(PATH);
  const first = decodeMeta(image);
  assert.ok(first.ok);
  encodeMeta({ ...first.meta, pageSize: 2 * PAGE_BYTES, txid: first.meta.txid + 1 }, image.subarray(PAGE_BYTES), 1);
  disk.setContents(PATH, image);
  assert.deepEqual(await readMeta(await disk.open(PATH, "read"), image.length), {
    meta: first.meta,
    damage: { offset: PAGE_BYTES, reason: "another page size" },
  });
});
