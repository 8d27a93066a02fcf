import assert from "node:assert/strict";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it } from "node:test";
import type { SimulatedDisk } from "../../../../test/sim/disk.ts";
import { repository } from "../../../../test/support/repository.ts";
import {
  ALL,
  CONF_STATE,
  contentsOf,
  DIRECTORY,
  entries,
  entry,
  METADATA,
  opened,
  optionsOf,
  plain,
  simulated,
  simulation,
  VOTE,
} from "../../../../test/support/simulated-wal.ts";
import { sleep } from "../../../base/io/clock.ts";
import { BLOCK_BYTES, type File, type FileSystem } from "../../../base/io/file-system.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { NodeFileSystem } from "../../../base/io/node/file-system.ts";
import type { Entry } from "../../../base/proto/generated/raft.ts";
import { newestSnapshotEntry } from "./newest-snapshot.ts";
import { readEntries } from "./outlined-entries.ts";
import { repairWal } from "./repair.ts";
import { Wal } from "./wal.ts";
import { readWal, validSnapshotEntries } from "./wal-reader.ts";

/** Wraps the disk so that its durable writes are recorded in `writes`. */
function withRecordedWrites(disk: SimulatedDisk, writes: { path: string; from: number; to: number }[]): FileSystem {
  // Record the path that the file was opened with, because a segment is renamed between its writes.
  const record = (file: File, path: string): File =>
    new Proxy(file, {
      get(target, name) {
        const value: unknown = Reflect.get(target, name, target);
        if (typeof value !== "function") return value;
        return (...args: unknown[]): unknown => {
          if (name === "writevDurable" || name === "writevDurableSync") {
            const [parts, from] = args as [Uint8Array[], number];
            const to = from + parts.reduce((sum, part) => sum + part.length, 0);
            writes.push({ path, from, to });
          }
          return Reflect.apply(value, target, args);
        };
      },
    });
  return new Proxy<FileSystem>(disk, {
    get(target, name) {
      if (name === "open")
        return async (...args: Parameters<FileSystem["open"]>) => record(await target.open(...args), args[0]);
      const value: unknown = Reflect.get(target, name, target);
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}

describe("Wal", () => {
  simulated("does not write a catch-up twice after a restart, first as zeros", async (s) => {
    const first = await Wal.create(optionsOf(s, 4 << 20), METADATA);
    await first.save({ term: 1, vote: VOTE, commit: 0 }, [entry(1)]);
    await first.close();
    const writes: { path: string; from: number; to: number }[] = [];
    const { wal } = await opened(optionsOf(s, 4 << 20, withRecordedWrites(s.disk, writes)));
    await sleep(s.clock, 100);
    const batches = [2, 3, 4].map((index) => entry(index, 1, 600_000));
    for (const batch of batches) await wal.save(undefined, [batch]);
    await wal.close();
    const bytes = writes.reduce((sum, { from, to }) => sum + to - from, 0);
    assert.ok(bytes > 1_800_000 && bytes < 2_200_000, `${bytes}`);
    assert.deepEqual(plain((await contentsOf(s.disk)).entries), plain([entry(1), ...batches]));
  });

  simulated("keeps entries and the hard state across closing and reopening, over many segments", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    for (let i = 1; i <= 200; i++) {
      await wal.save({ term: 1, vote: VOTE, commit: i - 1 }, [entry(i)]);
    }
    await wal.save({ term: 1, vote: VOTE, commit: 200 }, []);
    await wal.close();
    const names = await s.disk.list(DIRECTORY);
    assert.ok(names.length > 3, names.join());
    for (const [i, name] of names.entries()) assert.ok(name.startsWith(i.toString(16).padStart(16, "0")), name);
    const again = await opened(optionsOf(s));
    assert.deepEqual(plain(again.contents.entries), plain(entries(1, 200)));
    assert.deepEqual(again.contents.hardState, { term: 1, vote: VOTE, commit: 200 });
    assert.deepEqual(Buffer.from(again.contents.metadata), METADATA);
    await again.wal.save(undefined, entries(201, 5));
    await again.wal.close();
    assert.deepEqual(plain((await contentsOf(s.disk)).entries), plain(entries(1, 205)));
    await s.disk.remove(`${DIRECTORY}/${names[2]}`);
    const gap = await readWal(s.disk, DIRECTORY, ALL);
    assert.equal(gap.ok ? undefined : gap.problem.kind, "sequenceGap");
  });

  simulated("writes no segment beyond its preallocated size, and gives each the same header as etcd", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    for (let i = 1; i <= 300; i++) await wal.save({ term: 1, vote: VOTE, commit: i }, [entry(i, 1, i % 90)]);
    await wal.close();
    const names = await s.disk.list(DIRECTORY);
    for (const name of names) {
      const bytes = s.disk.contents(`${DIRECTORY}/${name}`);
      assert.ok(bytes.length <= 4096, `${name}: ${bytes.length}`);
      // A segment starts with a CRC record, the metadata, and then the snapshot (in a new WAL) or the hard state.
      assert.equal(bytes[9], 4);
      assert.equal(bytes[25], 1);
      const third = 16 + 8 + ((8 + METADATA.length + 2 + 7) & ~7);
      assert.equal(bytes[third + 9], name === names[0] ? 5 : 3, name);
    }
    // A segment's name contains its first index, so reading from that index needs no earlier file.
    const index = Number.parseInt(names[2]!.slice(17, 33), 16);
    const read = await readWal(s.disk, DIRECTORY, { index, term: 1 });
    assert.equal(read.ok ? undefined : read.problem.kind, "snapshotNotFound");
  });

  simulated(
    "writes zeros ahead of the records, so that most writes go to blocks that were written before",
    async (s) => {
      const segmentBytes = 600_000;
      const writes: { path: string; from: number; to: number }[] = [];
      const fileSystem = withRecordedWrites(s.disk, writes);
      const wal = await Wal.create({ ...optionsOf(s, segmentBytes), fileSystem }, METADATA);
      for (let i = 1; i <= 700; i++) await wal.save(undefined, [entry(i, 1, 1000)]);
      await wal.close();
      assert.equal((await contentsOf(s.disk)).entries.length, 700);
      const filledTo = new Map<string, number>();
      let first = 0;
      for (const { path, from, to } of writes) {
        assert.ok(to <= segmentBytes, `${path}: ${to}`);
        if (to > (filledTo.get(path) ?? 0)) first++;
        filledTo.set(path, Math.max(to, filledTo.get(path) ?? 0));
        assert.ok(from < to);
      }
      assert.equal(filledTo.size, 2);
      assert.ok(writes.length >= 700 && first <= 8, `${first} of ${writes.length} writes went where nothing was`);
    },
  );

  simulated("pads a long record with zeros only to the end of its block or the next one", async (s) => {
    const writes: { path: string; from: number; to: number }[] = [];
    const fileSystem = withRecordedWrites(s.disk, writes);
    const wal = await Wal.create({ ...optionsOf(s, 4_000_000), fileSystem }, METADATA);
    for (let i = 1; i <= 10; i++) await wal.save(undefined, [entry(i, 1, 300_000)]);
    await wal.close();
    assert.equal((await contentsOf(s.disk)).entries.length, 10);
    for (const { from, to } of writes.slice(1)) assert.ok(to - from < 301_000 + 2 * BLOCK_BYTES, `${to - from} bytes`);
  });

  simulated(
    "writes whole blocks, except for the block where it was opened, and leaves earlier records unchanged",
    async (s) => {
      const writes: { path: string; from: number; to: number }[] = [];
      const options = { ...optionsOf(s, 100 * BLOCK_BYTES), fileSystem: withRecordedWrites(s.disk, writes) };
      await (await Wal.create(options, METADATA)).close();
      const saved: Entry[] = [];
      for (let start = 0; start < 5; start++) {
        const { wal } = await opened(options);
        writes.length = 0;
        for (let i = 0; i < 100; i++) {
          const bytes = s.random.integer([100, 3000, 20_000][i % 3]!);
          const batch = entries(saved.length + 1, 1 + s.random.integer(2), 1, bytes);
          saved.push(...batch);
          await wal.append(undefined, batch, i % 2 === 0);
        }
        await wal.close();
        assert.deepEqual((await contentsOf(s.disk)).entries, saved);
        const firstBlock = Math.floor(writes[0]!.from / BLOCK_BYTES);
        const partial = writes.filter(({ from, to }) => from % BLOCK_BYTES !== 0 || to % BLOCK_BYTES !== 0);
        assert.ok(partial.length < 10, `${partial.length} of ${writes.length} writes`);
        for (const { from } of partial) assert.equal(Math.floor(from / BLOCK_BYTES), firstBlock);
      }
    },
    0.2,
  );

  simulated(
    "batches the saves that arrive during a write into one more write",
    async (s) => {
      const synced: number[] = [];
      const options = { ...optionsOf(s, 1 << 20), observeSync: (seconds: number) => void synced.push(seconds) };
      const wal = await Wal.create(options, METADATA);
      const saves = [wal.save({ term: 1, vote: VOTE, commit: 0 }, [entry(1)])];
      for (let i = 2; i <= 100; i++) saves.push(wal.save(undefined, [entry(i)]));
      await Promise.all(saves);
      assert.equal(synced.length, 2);
      assert.equal(wal.lastIndex, 100);
      await wal.close();
      assert.equal((await contentsOf(s.disk)).entries.length, 100);
    },
    5,
  );

  it("resolves immediately if only commit changed, and writes that with the next entry or at close", async () => {
    const s = await simulation(4);
    const wal = await s.clock.runUntil(Wal.create(optionsOf(s), METADATA));
    await s.clock.runUntil(wal.save({ term: 1, vote: VOTE, commit: 0 }, [entry(1)]));
    const before = s.disk.operations;
    await wal.save({ term: 1, vote: VOTE, commit: 1 }, []);
    await wal.save(undefined, []);
    await wal.save({ term: 0, vote: 0n, commit: 0 }, []);
    assert.equal(s.disk.operations, before);
    await s.clock.runUntil(wal.close());
    assert.equal((await s.clock.runUntil(contentsOf(s.disk))).hardState?.commit, 1);
  });

  for (const state of [
    { term: 1, vote: VOTE, commit: 0 },
    { term: 2, vote: 0n, commit: 0 },
  ])
    simulated(
      `makes ${state.vote === 0n ? "a term" : "a vote"} durable, also when nothing else is saved`,
      async (s) => {
        const wal = await Wal.create(optionsOf(s), METADATA);
        await wal.save({ term: 1, vote: 0n, commit: 0 }, []);
        await wal.save(state, []);
        assert.deepEqual((await contentsOf(s.disk.crash())).hardState, state);
      },
    );

  simulated("drops later entries when an entry of a later term reuses an index (Raft figure 7)", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await wal.save({ term: 1, vote: VOTE, commit: 2 }, entries(1, 10));
    await wal.save({ term: 2, vote: VOTE, commit: 4 }, entries(5, 2, 2));
    await wal.close();
    const { entries: read } = await contentsOf(s.disk);
    assert.deepEqual(plain(read), plain([...entries(1, 4), ...entries(5, 2, 2)]));
  });

  simulated("drops entries that were replaced at or before the snapshot that it is opened at", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await wal.save({ term: 1, vote: VOTE, commit: 2 }, entries(1, 5));
    await wal.save({ term: 2, vote: VOTE, commit: 4 }, entries(3, 2, 2));
    await wal.saveSnapshot({ index: 4, term: 2, confState: CONF_STATE });
    await wal.close();
    const again = await opened(optionsOf(s), { index: 4, term: 2 });
    assert.deepEqual(plain(again.contents.entries), [], "entry 5 of term 1 went with entry 3");
    assert.equal(again.wal.lastIndex, 4);
    await again.wal.close();
  });

  for (const readsAhead of [true, false])
    simulated(`drops a deposed leader's entries after a later leader's snapshot (tail: ${readsAhead})`, async (s) => {
      const wal = await Wal.create(optionsOf(s), METADATA);
      await wal.save({ term: 1, vote: VOTE, commit: 2 }, entries(1, 9));
      await wal.saveSnapshot({ index: 2, term: 1, confState: CONF_STATE });
      // Raft discards its whole log if the entry at the snapshot's index has a different term.
      await wal.saveSnapshot({ index: 6, term: 2, confState: CONF_STATE });
      await wal.save({ term: 2, vote: VOTE, commit: 6 }, []);
      await wal.close();
      const newest = await newestSnapshotEntry(s.disk, DIRECTORY, { index: 6, term: 2 });
      assert.ok(newest.ok && newest.tail !== undefined);
      const again = await Wal.open(
        optionsOf(s),
        { index: 6, term: 2 },
        undefined,
        readsAhead ? newest.tail : undefined,
      );
      assert.ok(again.ok);
      assert.deepEqual(await readEntries(s.disk, again.contents.log), []);
      await again.wal.close();
      const whole = await contentsOf(s.disk, { index: 2, term: 1 });
      assert.deepEqual(plain(whole.entries), plain(entries(3, 4)), "the snapshot of our own took nothing away");
    });

  simulated("opens at a snapshot, from the segment that holds it, and lists the committed snapshots", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    for (let i = 1; i <= 200; i++) {
      await wal.save({ term: 1, vote: VOTE, commit: i }, [entry(i)]);
      if (i % 50 === 0) await wal.saveSnapshot({ index: i, term: 1, confState: CONF_STATE });
    }
    // A snapshot beyond the commit index is ignored.
    await wal.saveSnapshot({ index: 500, term: 1, confState: CONF_STATE });
    await wal.close();
    const snapshots = await validSnapshotEntries(s.disk, DIRECTORY);
    assert.ok(snapshots.ok);
    assert.deepEqual(
      snapshots.snapshots.map((snapshot) => snapshot.index),
      [0, 50, 100, 150, 200],
    );
    assert.deepEqual(snapshots.snapshots[3]?.confState, CONF_STATE);
    const newest = await newestSnapshotEntry(s.disk, DIRECTORY, { index: 200, term: 1 });
    assert.deepEqual(newest.ok && newest.snapshot, snapshots.snapshots[4]);
    const { wal: again, contents } = await opened(optionsOf(s), { index: 150, term: 1 });
    assert.deepEqual(plain(contents.entries), plain(entries(151, 50)));
    await again.releaseTo(150);
    const before = await s.disk.list(DIRECTORY);
    const purged = await again.purge(2);
    assert.ok(purged.length > 0);
    const left = (await s.disk.list(DIRECTORY)).filter((name) => name.endsWith(".wal"));
    assert.equal(left.length, Math.max(2, before.filter((name) => name.endsWith(".wal")).length - purged.length));
    await again.close();
    // Nothing that is needed was purged.
    assert.deepEqual(
      plain((await opened(optionsOf(s), { index: 150, term: 1 })).contents.entries),
      plain(entries(151, 50)),
    );
    const mismatch = await readWal(s.disk, DIRECTORY, { index: 150, term: 9 });
    assert.equal(mismatch.ok ? undefined : mismatch.problem.kind, "snapshotMismatch");
  });

  simulated("can be read from each of its snapshots, including one at the end of a segment", async (s) => {
    const count = 100;
    const wal = await Wal.create(optionsOf(s), METADATA);
    for (let index = 1; index <= count; index++) {
      await wal.save({ term: 1, vote: VOTE, commit: index }, [entry(index)]);
      await wal.saveSnapshot({ index, term: 1, confState: CONF_STATE });
    }
    await wal.close();
    assert.ok((await s.disk.list(DIRECTORY)).length > 3);
    for (let index = 1; index <= count; index++)
      assert.equal((await contentsOf(s.disk, { index, term: 1 })).entries.length, count - index);
  });

  simulated("purges nothing that its newest snapshot needs, even if that is at the end of a segment", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await wal.save(undefined, [entry(1)]);
    for (let index = 1; index <= 100; index++) {
      await wal.save(undefined, [entry(index + 1)]);
      await wal.saveSnapshot({ index, term: 1, confState: CONF_STATE });
      await wal.releaseTo(index);
      await wal.purge(1);
      assert.deepEqual((await contentsOf(s.disk, { index, term: 1 })).entries, [entry(index + 1)]);
    }
    await wal.close();
    assert.ok((await s.disk.list(DIRECTORY)).length <= 2);
  });

  for (const reopens of [false, true])
    simulated(
      `continues after a leader's snapshot that is far ahead, at the end of a segment (reopened: ${reopens})`,
      async (s) => {
        const start = { index: 500, term: 1 };
        let wal = await Wal.create(optionsOf(s), METADATA);
        await wal.save({ term: 1, vote: VOTE, commit: 3 }, entries(1, 3));
        await wal.saveSnapshot({ ...start, confState: CONF_STATE });
        if (reopens) {
          await wal.close();
          ({ wal } = await opened(optionsOf(s), start));
        }
        assert.equal(wal.lastIndex, 500);
        await sleep(s.clock, 100);
        await wal.save(undefined, [entry(501, 1, 3800)]);
        await wal.close();
        assert.equal((await s.disk.list(DIRECTORY)).length, 2);
        assert.deepEqual((await contentsOf(s.disk, start)).entries, [entry(501, 1, 3800)]);
      },
    );

  simulated("finds its newest snapshot without reading earlier segments, damaged or not", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    for (let i = 1; i <= 200; i++) {
      await wal.save({ term: 1, vote: VOTE, commit: i }, [entry(i)]);
      if (i === 100) await wal.saveSnapshot({ index: i, term: 1, confState: CONF_STATE });
    }
    await wal.close();
    const [oldest = ""] = await s.disk.list(DIRECTORY);
    const file = await s.disk.open(`${DIRECTORY}/${oldest}`, "write");
    await file.writev([new Uint8Array(100).fill(1)], 1000);
    await file.close();
    const all = await validSnapshotEntries(s.disk, DIRECTORY);
    assert.equal(all.ok ? undefined : all.problem.kind, "damaged");
    for (const expected of [0, 100, 150]) {
      const newest = await newestSnapshotEntry(s.disk, DIRECTORY, { index: expected, term: expected === 0 ? 0 : 1 });
      assert.equal(newest.ok ? newest.snapshot?.index : newest.problem.reason, 100);
    }
    const { wal: again, contents } = await opened(optionsOf(s), { index: 100, term: 1 });
    assert.deepEqual(plain(contents.entries), plain(entries(101, 100)));
    await again.close();
  });

  simulated("purges no locked segment, and all but the newest once they are released", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    for (let i = 1; i <= 200; i++) await wal.save({ term: 1, vote: VOTE, commit: i }, [entry(i)]);
    assert.deepEqual(await wal.purge(1), []);
    await wal.releaseTo(1_000_000);
    await wal.purge(1);
    const left = (await s.disk.list(DIRECTORY)).filter((name) => name.endsWith(".wal"));
    assert.equal(left.length, 1);
    const second = await Wal.open(optionsOf(s), { index: 1_000_000, term: 1 });
    assert.equal(second.ok ? undefined : second.problem.kind, "locked");
    await wal.save(undefined, [entry(201)]);
    await wal.close();
  });

  simulated("rejects a second open while the first holds its locks", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    const second = await Wal.open(optionsOf(s), ALL);
    assert.equal(second.ok ? undefined : second.problem.kind, "locked");
    const repaired = await repairWal(s.disk, DIRECTORY, SILENT_LOGGER);
    assert.equal(repaired.ok ? undefined : repaired.problem.kind, "locked");
    await wal.close();
    const third = await opened(optionsOf(s));
    await third.wal.close();
  });

  simulated("writes a batch larger than a segment", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    for (let i = 0; i < 6; i++) await wal.save(undefined, entries(1 + 3 * i, 3, 1, 5000));
    await wal.close();
    assert.equal((await contentsOf(s.disk)).entries.length, 18);
  });

  simulated("survives an interrupted rotation that left a temporary segment with old records", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await wal.save({ term: 1, vote: VOTE, commit: 0 }, entries(1, 20));
    await wal.close();
    const old = s.disk.contents(`${DIRECTORY}/${"0".repeat(16)}-${"0".repeat(16)}.wal`);
    for (const name of ["0.tmp", "1.tmp"]) {
      const left = await s.disk.open(`${DIRECTORY}/${name}`, "write");
      await left.writev([old], 0);
      await left.close();
    }
    const again = await opened(optionsOf(s));
    for (let i = 21; i <= 200; i++) await again.wal.save(undefined, [entry(i)]);
    await again.wal.close();
    assert.deepEqual(plain((await contentsOf(s.disk)).entries), plain(entries(1, 200)));
    assert.deepEqual(
      (await s.disk.list(DIRECTORY)).filter((name) => name.endsWith(".tmp")),
      [],
    );
  });
});

describe("Wal on the real file system", () => {
  it("rotates, purges and rejects a second open", async () => {
    const folder = mkdtempSync(join(tmpdir(), "etcd-ts-wal-"));
    try {
      const fileSystem = new NodeFileSystem();
      const directory = join(folder, "wal");
      const options = { fileSystem, clock: new NodeClock(), log: SILENT_LOGGER, directory, segmentBytes: 8192 };
      const wal = await Wal.create(options, METADATA);
      for (let i = 1; i <= 60; i++) {
        await wal.save({ term: 1, vote: VOTE, commit: i - 1 }, [entry(i, 1, 1000)]);
        // Allow time for the next segment to be prepared.
        if (i % 5 === 0) await sleep(options.clock, 20);
      }
      const segments = (await fileSystem.list(directory)).filter((name) => name.endsWith(".wal"));
      assert.ok(segments.length >= 3, segments.join());
      const second = await Wal.open(options, ALL);
      assert.equal(second.ok ? undefined : second.problem.kind, "locked");
      await wal.close();
      assert.deepEqual(await fileSystem.list(directory), segments);
      const again = await Wal.open(options, ALL);
      assert.ok(again.ok);
      assert.deepEqual(plain(await readEntries(fileSystem, again.contents.log)), plain(entries(1, 60, 1, 1000)));
      await again.wal.releaseTo(1000);
      assert.equal((await again.wal.purge(2)).length, segments.length - 2);
      await again.wal.close();
    } finally {
      rmSync(folder, { recursive: true });
    }
  });
});

describe("a WAL of five segments that etcd's own WAL package wrote (test/golden/wal/segments)", () => {
  const fileSystem = new NodeFileSystem();
  const directory = join(repository, "test/golden/wal/segments");
  const data = (index: number): string =>
    Buffer.from(Uint8Array.from({ length: (index * 37) % 300 }, (_, i) => index + i)).toString("hex");

  it("can be read in full, and from each of its snapshots", async () => {
    const snapshots = await validSnapshotEntries(fileSystem, directory);
    assert.ok(snapshots.ok);
    assert.deepEqual(
      snapshots.snapshots.map(({ index, term, confState }) => [index, term, confState?.voters.join()]),
      [
        [0, 0, undefined],
        [38, 1, `1,${2n ** 63n}`],
      ],
    );
    const newest = await newestSnapshotEntry(fileSystem, directory, { index: 38, term: 1 });
    assert.deepEqual(newest.ok && newest.snapshot, snapshots.snapshots[1]);
    for (const { index, term } of snapshots.snapshots) {
      const read = await readWal(fileSystem, directory, { index, term });
      assert.ok(read.ok);
      const { entries: found, hardState, metadata } = read.contents;
      assert.equal(Buffer.from(metadata).toString(), "metadata of the golden log");
      assert.deepEqual(hardState, { term: 2, vote: VOTE, commit: 59 });
      assert.equal(found.length, 60 - index);
      for (const [i, e] of found.entries()) {
        const number = index + i + 1;
        assert.deepEqual([e.type, e.term, e.index], [0, 1 + Math.floor(number / 50), number]);
        assert.equal(Buffer.from(e.data).toString("hex"), data(number));
      }
    }
  });
});
