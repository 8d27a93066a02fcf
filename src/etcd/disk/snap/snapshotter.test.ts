import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, it } from "node:test";
import { SimulatedClock } from "../../../../test/sim/clock.ts";
import { SimulatedDisk } from "../../../../test/sim/disk.ts";
import { SeededRandom } from "../../../../test/sim/random.ts";
import { repository } from "../../../../test/support/repository.ts";
import { FileError, type FileSystem } from "../../../base/io/file-system.ts";
import { SILENT_LOGGER } from "../../../base/io/logger.ts";
import type { Snapshot } from "../../../base/proto/generated/raft.ts";
import { crc32c } from "../crc32c.ts";
import {
  databaseFileName,
  decodeSnapshotFile,
  encodeSnapshotFile,
  parseDatabaseFileName,
  parseSnapshotFileName,
  snapshotFileName,
} from "./format/snapshot-file.ts";
import { Snapshotter } from "./snapshotter.ts";

const DIRECTORY = "/snap";
const CONF_STATE = { voters: [1n, 2n ** 63n], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };

function snapshot(index: number, term = 1): Snapshot {
  return { data: Buffer.from(`{"index":${index}}`), metadata: { confState: CONF_STATE, index, term } };
}

async function onDisk<T>(
  run: (disk: SimulatedDisk, snapshotter: Snapshotter, clock: SimulatedClock) => Promise<T>,
): Promise<T> {
  const clock = new SimulatedClock();
  const disk = new SimulatedDisk({ clock, random: new SeededRandom(1) });
  const snapshotter = new Snapshotter({ fileSystem: disk, log: SILENT_LOGGER, directory: DIRECTORY });
  return clock.runUntil(
    (async () => {
      await disk.makeDirectory(DIRECTORY);
      await disk.syncDirectory("/");
      return run(disk, snapshotter, clock);
    })(),
  );
}

/** Returns the newest saved snapshot, and asserts that every file with a final name is complete. */
async function newestSaved(disk: SimulatedDisk): Promise<Snapshot | undefined> {
  let newest: Snapshot | undefined;
  for (const name of await disk.list(DIRECTORY)) {
    if (!name.endsWith(".snap")) continue;
    newest = decodeSnapshotFile(disk.contents(`${DIRECTORY}/${name}`), crc32c)!;
  }
  return newest;
}

async function* chunksOf(sizes: readonly number[], failAt = -1): AsyncGenerator<Uint8Array> {
  for (const [i, size] of sizes.entries()) {
    if (i === failAt) throw new Error("connection reset");
    yield new Uint8Array(size).fill(i + 1);
  }
}

describe("Snapshotter", () => {
  it("syncs a large received database incrementally, since the sender times out if the last fsync takes a minute", async () => {
    let unsynced = 0;
    let most = 0;
    const file = {
      writev: async (parts: readonly Uint8Array[]) => {
        for (const { length } of parts) unsynced += length;
        most = Math.max(most, unsynced);
      },
      datasync: async () => {
        unsynced = 0;
      },
      close: async () => undefined,
    };
    const fileSystem = { open: async () => file, rename: async () => undefined, syncDirectory: async () => undefined };
    const snapshotter = new Snapshotter({
      fileSystem: fileSystem as unknown as FileSystem,
      log: SILENT_LOGGER,
      directory: DIRECTORY,
    });
    const chunk = new Uint8Array(1 << 20);
    async function* chunks(): AsyncGenerator<Uint8Array> {
      for (let i = 0; i < 1000; i++) yield chunk;
    }
    assert.equal(await snapshotter.saveDatabase(7, chunks()), 1000 << 20);
    assert.equal(unsynced, 0);
    assert.ok(most <= 64 << 20, `${most} bytes at once`);
  });

  it("discards a received database if an intermediate fsync failed, which the OS reports only once", async () => {
    const chunk = new Uint8Array(20 << 20);
    for (const count of [2, 3]) {
      const errors = [new FileError("datasync", "tmp0", "EIO")];
      const nothing = async (): Promise<void> => undefined;
      const datasync = (): Promise<void> => (errors.length > 0 ? Promise.reject(errors.pop()) : nothing());
      const file = { writev: nothing, datasync, close: nothing };
      const fileSystem = { open: async () => file, remove: nothing, rename: () => assert.fail("it is kept") };
      const snapshotter = new Snapshotter({
        fileSystem: fileSystem as unknown as FileSystem,
        log: SILENT_LOGGER,
        directory: DIRECTORY,
      });
      async function* chunks(): AsyncGenerator<Uint8Array> {
        for (let i = 0; i < count; i++) yield chunk;
      }
      await assert.rejects(snapshotter.saveDatabase(7, chunks()), { code: "EIO" }, `${count} chunks`);
    }
  });

  it("reports the first disk error, not later errors from the cleanup", () =>
    onDisk(async (disk, snapshotter) => {
      disk.inject({ operations: ["write"], code: "EIO" });
      disk.inject({ operations: ["close", "remove"], times: 2, code: "EROFS" });
      await assert.rejects(snapshotter.save(snapshot(7)), { code: "EIO" });
    }));

  it("saves snapshots under names that sort by age, and nothing for an empty one", async () => {
    await onDisk(async (disk, snapshotter) => {
      await snapshotter.save({ data: new Uint8Array(0), metadata: undefined });
      await snapshotter.save(snapshot(0));
      assert.deepEqual(await disk.list(DIRECTORY), []);
      for (const [index, term] of [
        [10, 1],
        [20, 2],
        [15, 3],
      ] as const)
        await snapshotter.save(snapshot(index, term));
      assert.deepEqual(await disk.list(DIRECTORY), [
        "0000000000000001-000000000000000a.snap",
        "0000000000000002-0000000000000014.snap",
        "0000000000000003-000000000000000f.snap",
      ]);
      assert.deepEqual((await newestSaved(disk))?.metadata, snapshot(15, 3).metadata);
    });
  });

  it("saves a received database completely or not at all", async () => {
    await onDisk(async (disk, snapshotter) => {
      const sizes = [10, 3_000_000, 0, 1, 70_000];
      assert.equal(await snapshotter.saveDatabase(300, chunksOf(sizes)), 3_070_011);
      const expected = Buffer.concat(sizes.map((size, i) => new Uint8Array(size).fill(i + 1)));
      assert.ok(expected.equals(disk.contents(`${DIRECTORY}/000000000000012c.snap.db`)));
      await assert.rejects(snapshotter.saveDatabase(301, chunksOf(sizes, 2)), /connection reset/);
      disk.inject({ operations: ["datasync"], code: "EIO" });
      await assert.rejects(snapshotter.saveDatabase(302, chunksOf(sizes)), FileError);
      assert.deepEqual(await disk.list(DIRECTORY), ["000000000000012c.snap.db"]);
      await snapshotter.saveDatabase(400, chunksOf([1]));
      await snapshotter.releaseDatabases((index) => index < 400);
      assert.deepEqual(await disk.list(DIRECTORY), [databaseFileName(400)]);
    });
  });

  it("purges the oldest snapshots and leaves the database", async () => {
    await onDisk(async (disk, snapshotter) => {
      await (await disk.open(`${DIRECTORY}/db`, "create")).close();
      for (const index of [1, 2, 3, 4]) await snapshotter.save(snapshot(index));
      const purged = await snapshotter.purge(2);
      assert.equal(purged.length, 2);
      assert.deepEqual(await disk.list(DIRECTORY), [snapshotFileName(1, 3), snapshotFileName(1, 4), "db"].sort());
    });
  });

  it("keeps either the saved snapshot or the previous one after a power loss", async () => {
    for (let operations = 1; ; operations++) {
      const clock = new SimulatedClock();
      const disk = new SimulatedDisk({ clock, random: new SeededRandom(operations) });
      await clock.runUntil(disk.makeDirectory(DIRECTORY).then(() => disk.syncDirectory("/")));
      const snapshotter = new Snapshotter({ fileSystem: disk, log: SILENT_LOGGER, directory: DIRECTORY });
      let saved = 0;
      const run = async (): Promise<void> => {
        for (const index of [1, 2, 3]) {
          await snapshotter.save(snapshot(index));
          saved = index;
        }
      };
      run().catch(assert.fail);
      while (saved < 3 && disk.operations < operations) await clock.step();
      const after = disk.crash();
      const found = (await clock.runUntil(newestSaved(after)))?.metadata?.index ?? 0;
      assert.ok(found >= saved, `saved ${saved}, found ${found} after crash at operation ${operations}`);
      if (saved === 3) break;
    }
  });
});

describe("a .snap file", () => {
  it("from real etcd is decoded, and encodes to the same bytes again", () => {
    const golden = join(repository, "test/golden/wal");
    const { snapFile, memberId } = JSON.parse(readFileSync(join(golden, "facts.json"), "utf8")) as {
      snapFile: string;
      memberId: string;
    };
    const bytes = readFileSync(join(golden, snapFile));
    const read = decodeSnapshotFile(bytes, crc32c)!;
    const { metadata, data } = read;
    assert.deepEqual(parseSnapshotFileName(snapFile), { term: metadata?.term, index: metadata?.index });
    assert.deepEqual(metadata?.confState?.voters, [BigInt(memberId)]);
    assert.ok(Buffer.from(data).toString().startsWith('{"Root":'));
    assert.ok(bytes.equals(encodeSnapshotFile(read, crc32c)));
  });

  it("with a changed byte is rejected", () => {
    const bytes = Buffer.from(encodeSnapshotFile(snapshot(7), crc32c));
    bytes.write("8", bytes.indexOf("7}"));
    assert.equal(decodeSnapshotFile(bytes, crc32c), undefined);
  });

  it("is named by two 16-digit numbers, and a received database by one", () => {
    assert.equal(snapshotFileName(2, 0x2a), "0000000000000002-000000000000002a.snap");
    for (const name of [
      "db",
      "2-2a.snap",
      "0000000000000002-000000000000002a.snap.db",
      "ffffffffffffffff-0000000000000000.snap",
    ])
      assert.equal(parseSnapshotFileName(name), undefined);
    assert.equal(parseDatabaseFileName(databaseFileName(42)), 42);
    assert.equal(parseDatabaseFileName("db"), undefined);
  });
});
