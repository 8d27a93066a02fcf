/** Tests the state of a database after a power loss. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { SimulatedDisk } from "../../../../test/sim/disk.ts";
import { SeededRandom } from "../../../../test/sim/random.ts";
import { checked, dump, options, PATH } from "../../../../test/support/disk-backend.ts";
import { crashImage, MemoryDisk } from "../../../../test/support/memory-disk.ts";
import { Prng } from "../../../../test/support/prng.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import { BoltBackend } from "./backend.ts";
import { checkBoltFile } from "./checker.ts";

const ROUND = utf8("round");

// A restarted process can read data that is only in the OS page cache, and must not assume that it is durable.
for (const [name, fault] of [
  ["were killed before", { stallMs: 1e6 }],
  ["failed when", { code: "EIO" }],
] as const)
  test(`a power failure leaves a consistent database after two runs that ${name} a meta page was synced`, async () => {
    for (let seed = 1; seed <= 30; seed++) {
      const clock = new SimulatedClock();
      const random = new SeededRandom(seed);
      let disk = new SimulatedDisk({ clock, random });
      await clock.runUntil(disk.makeDirectory("data").then(() => disk.syncDirectory("/")));
      const open = (): Promise<BoltBackend> =>
        BoltBackend.open({ fileSystem: disk, clock, logger: SILENT_LOGGER, path: "data/db", batchIntervalMs: 1e6 });
      const commit = (backend: BoltBackend, round: number): Promise<void> => {
        for (let i = 0; i < 20; i++) backend.put(Bucket.Key, utf8(`k${random.integer(100)}`), new Uint8Array(500));
        backend.put(Bucket.Meta, ROUND, utf8(String(round)));
        backend.endBatch();
        return backend.commit();
      };
      const first = await clock.runUntil(open());
      for (let round = 1; round <= 5; round++) await clock.runUntil(commit(first, round));
      await clock.runUntil(first.close());
      // The first run writes a transaction, the second writes the other meta page, and the third writes into pages that
      // are free by then.
      for (const [syncs, powerLoss] of [
        [2, false],
        [0, false],
        [0, true],
      ] as const) {
        const backend = await clock.runUntil(open());
        disk.inject({ operations: ["datasync"], skip: syncs, ...fault });
        commit(backend, 6).catch(() => undefined);
        await clock.run(1000);
        disk = disk.crash({ powerLoss });
      }
      const backend = await clock.runUntil(open());
      assert.ok(Number(utf8Text(backend.get(Bucket.Meta, ROUND)!)) >= 5, `seed ${seed}`);
      const { problems } = await clock.runUntil(checkBoltFile(backend.file.file, clock, backend.file.freePages));
      assert.deepEqual(problems, [], `seed ${seed}`);
    }
  });

/** Runs commits that reuse pages on a recording disk. Returns the disk, and the contents after each durable commit. */
async function recordedRun(seed: number): Promise<{ disk: MemoryDisk; durable: { events: number; text: string }[] }> {
  const random = new Prng(seed);
  const disk = new MemoryDisk({ recording: true });
  const backend = await BoltBackend.open(options(disk, { batchIntervalMs: 1e6 }));
  const durable = [{ events: disk.events(PATH).length, text: "" }];
  for (let round = 0; round < 25; round++) {
    const text = `${round}.`;
    for (let i = 0; i < 150; i++)
      backend.put(Bucket.Key, utf8(`k${random.integer(400)}`), utf8(text.repeat(1 + random.integer(60))));
    for (let i = 0; i < 60; i++) backend.delete(Bucket.Key, utf8(`k${random.integer(400)}`));
    backend.put(Bucket.Meta, utf8("round"), utf8(text));
    backend.endBatch();
    await backend.commit();
    durable.push({ events: disk.events(PATH).length, text: text + dump(backend) });
  }
  await backend.close();
  return { disk, durable };
}

/** Opens a post-crash image and returns its contents, which identify the commit that it holds. */
async function recovered(image: Uint8Array): Promise<string> {
  const disk = new MemoryDisk();
  disk.setContents(PATH, image);
  const backend = await BoltBackend.open(options(disk));
  await checked(backend);
  const round = backend.get(Bucket.Meta, utf8("round"));
  const text = round === undefined ? "" : utf8Text(round) + dump(backend);
  await backend.close();
  return text;
}

test("after a power loss at any moment the file holds the last durable commit or the one in flight", async () => {
  const seed = Number(process.env.SEED ?? 7);
  const { disk, durable } = await recordedRun(seed);
  const events = disk.events(PATH);
  const random = new Prng(seed);
  for (let i = 0; i < 400; i++) {
    const cut = durable[0]!.events + random.integer(events.length - durable[0]!.events + 1);
    let last = 0;
    while (last + 1 < durable.length && durable[last + 1]!.events <= cut) last++;
    const text = await recovered(crashImage(events.slice(0, cut), random));
    assert.ok(text === durable[last]!.text || text === durable[last + 1]?.text, `seed ${seed}: image ${i}, cut ${cut}`);
  }
});

test("without the fsync before the meta page, a power loss does corrupt the file (control)", async () => {
  const { disk, durable } = await recordedRun(7);
  const events = disk.events(PATH);
  const random = new Prng(7);
  let destroyed = 0;
  for (let i = 0; i < 200 && destroyed === 0; i++) {
    const commit = 1 + random.integer(durable.length - 1);
    // Keep the events up to that commit's meta page, the last write before the last fsync, and drop the fsync of its
    // pages.
    const part = events.slice(0, durable[commit]!.events - 1);
    const syncs = part.flatMap((event, at) => (event.kind === "sync" ? [at] : []));
    const image = crashImage(part.toSpliced(syncs.at(-1)!, 1), random);
    try {
      const text = await recovered(image);
      if (text !== durable[commit]!.text && text !== durable[commit - 1]!.text) destroyed++;
    } catch {
      destroyed++;
    }
  }
  assert.ok(destroyed > 0);
});

test("a database creation that a power loss interrupted is either complete or restarted", async () => {
  const disk = new MemoryDisk({ recording: true });
  await (await BoltBackend.open(options(disk))).close();
  const events = disk.events(PATH);
  const random = new Prng(3);
  for (let cut = 0; cut <= events.length; cut++)
    for (let i = 0; i < 20; i++) assert.equal(await recovered(crashImage(events.slice(0, cut), random)), "");
});

test("a new database is durable once it has been opened", async () => {
  const disk = new MemoryDisk({ recording: true });
  await BoltBackend.open(options(disk));
  assert.equal(disk.events(PATH).at(-1)?.kind, "sync");
});

test("a kill during creation leaves an empty file or a complete database, the only files that etcd can open", async () => {
  const disk = new MemoryDisk({ recording: true });
  await (await BoltBackend.open(options(disk))).close();
  const events = disk.events(PATH);
  for (let cut = 0; cut <= events.length; cut++) {
    const image = crashImage([...events.slice(0, cut), { kind: "sync" }], new Prng(1));
    if (image.length === 0) continue;
    const left = new MemoryDisk();
    left.setContents(PATH, image);
    const { problems } = await checkBoltFile(await left.open(PATH, "read"), options(left).clock);
    assert.deepEqual(problems, [], `cut ${cut}`);
  }
});
