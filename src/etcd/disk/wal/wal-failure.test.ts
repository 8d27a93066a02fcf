/** Tests the WAL on a failing, full or slow disk. */
import assert from "node:assert/strict";
import { describe } from "node:test";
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
  simulated,
  VOTE,
} from "../../../../test/support/simulated-wal.ts";
import { sleep } from "../../../base/io/clock.ts";
import { FileError } from "../../../base/io/file-system.ts";
import { type LogFields, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { segmentFileName } from "./format/file-name.ts";
import { repairWal } from "./repair.ts";
import { SegmentPipeline } from "./segment-pipeline.ts";
import { Wal } from "./wal.ts";
import { WalWriteError } from "./wal-problem.ts";
import { readWal } from "./wal-reader.ts";

describe("Wal", () => {
  simulated("is created next to unrelated files, and leaves nothing behind if the disk is full", async (s) => {
    await s.disk.makeDirectory(`${DIRECTORY}/member/snap`);
    await (await s.disk.open(`${DIRECTORY}/letter`, "create")).close();
    s.disk.inject({ operations: ["preallocate"], path: DIRECTORY, code: "ENOSPC" });
    await assert.rejects(Wal.create(optionsOf(s), METADATA), /no space left on device/);
    assert.deepEqual(await s.disk.list(DIRECTORY), ["letter", "member"]);
    await (await Wal.create(optionsOf(s), METADATA)).close();
    assert.deepEqual(await s.disk.list(DIRECTORY), [`${"0".repeat(16)}-${"0".repeat(16)}.wal`, "letter", "member"]);
    assert.deepEqual(await s.disk.list(`${DIRECTORY}/member`), ["snap"]);
  });

  simulated("reports why its creation failed and frees the space, even if closing the file fails", async (s) => {
    s.disk.inject({ operations: ["preallocate"], code: "ENOSPC" });
    s.disk.inject({ operations: ["close"], code: "EIO" });
    await assert.rejects(Wal.create(optionsOf(s), METADATA), { code: "ENOSPC" });
    assert.deepEqual(await s.disk.list(DIRECTORY), []);
  });

  simulated("frees the space of a segment that could not be prepared, even if closing it fails", async (s) => {
    const wal = await Wal.create({ ...optionsOf(s), nextSegmentAfterMs: 100 }, METADATA);
    s.disk.inject({ operations: ["preallocate"], code: "ENOSPC" });
    s.disk.inject({ operations: ["close"], code: "EIO" });
    await sleep(s.clock, 500);
    assert.deepEqual(await s.disk.list(DIRECTORY), [segmentFileName(0, 0)]);
    await wal.close();
  });

  simulated("frees the space of the prepared segment on close, even if closing that file fails", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await sleep(s.clock, 500);
    s.disk.inject({ operations: ["close"], path: "/0.tmp", code: "EIO" });
    await wal.close();
    assert.deepEqual(await s.disk.list(DIRECTORY), [segmentFileName(0, 0)]);
  });

  simulated("can be created where a killed process had started to create one", async (s) => {
    await s.disk.makeDirectory(DIRECTORY);
    await (await s.disk.open(`${DIRECTORY}/${segmentFileName(0, 0)}.tmp`, "create")).close();
    await (await Wal.create(optionsOf(s), METADATA)).close();
    assert.deepEqual(await s.disk.list(DIRECTORY), [segmentFileName(0, 0)]);
  });

  simulated("does not rotate again while a slow disk is still writing the previous rotation", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    s.disk.inject({ operations: ["write"], path: ".wal", times: 1, stallMs: 5000 });
    const saves: Promise<void>[] = [];
    for (let index = 1; index <= 300; index++) {
      saves.push(wal.save(undefined, [entry(index)]));
      await sleep(s.clock, 10);
    }
    await Promise.all(saves);
    await wal.close();
    assert.equal((await contentsOf(s.disk)).entries.length, 300);
  });

  simulated("writes no entry to a segment with a temporary name, which etcd would not truncate", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await wal.save({ term: 1, vote: VOTE, commit: 0 }, [entry(1, 1, 3000)]);
    await sleep(s.clock, 100);
    s.disk.inject({ operations: ["rename"], code: "EIO" });
    await assert.rejects(wal.save(undefined, [entry(2, 1, 3000)]), WalWriteError);
    await wal.close();
    const end = s.disk.contents(`${DIRECTORY}/0.tmp`).findLastIndex((byte) => byte !== 0);
    assert.ok(end > 0 && end < 128, `bytes up to ${end}`);
  });

  simulated("is repaired on a full disk, without a copy of the torn segment", async (s) => {
    const wal = await Wal.create(optionsOf(s, 100_000), METADATA);
    await wal.save({ term: 1, vote: VOTE, commit: 0 }, [entry(1), entry(2, 1, 50_000)]);
    await wal.close();
    const [name] = await s.disk.list(DIRECTORY);
    const file = await s.disk.open(`${DIRECTORY}/${name}`, "write");
    await file.truncate(20_000);
    await file.close();
    s.disk.capacityBytes = s.disk.usedBytes + 4096;
    const repaired = await repairWal(s.disk, DIRECTORY, SILENT_LOGGER);
    assert.ok(repaired.ok && repaired.truncatedAt !== undefined);
    assert.deepEqual(await s.disk.list(DIRECTORY), [name]);
    const { wal: again, contents } = await opened(optionsOf(s, 100_000));
    assert.deepEqual(contents.entries, [entry(1)]);
    await again.close();
  });

  for (const [operation, code] of [
    ["write", "EIO"],
    ["datasync", "EIO"],
    ["datasync", "ENOSPC"],
  ] as const)
    simulated(`writes nothing more after a failed ${operation} (${code}): every later call rejects`, async (s) => {
      const wal = await Wal.create(optionsOf(s, 1 << 20), METADATA);
      await wal.save({ term: 1, vote: VOTE, commit: 0 }, [entry(1)]);
      s.disk.inject({ operations: [operation], path: ".wal", code });
      const saves = [wal.save(undefined, [entry(2)]), wal.save(undefined, [entry(3)])];
      for (const result of await Promise.allSettled(saves)) {
        assert.equal(result.status, "rejected");
        assert.ok(result.status === "rejected" && result.reason instanceof WalWriteError);
        assert.ok(result.status === "rejected" && result.reason.cause instanceof FileError);
        assert.match(result.reason.message, new RegExp(`${operation} .*\\.wal: `));
      }
      assert.ok(wal.failure !== undefined);
      const before = s.disk.operations;
      await assert.rejects(wal.save(undefined, [entry(4)]), WalWriteError);
      await assert.rejects(wal.sync(), WalWriteError);
      await assert.rejects(wal.saveSnapshot({ index: 1, term: 1, confState: CONF_STATE }), WalWriteError);
      assert.equal(s.disk.operations, before);
      await wal.close();
    });

  simulated("does not retry the directory fsync for a segment, even if it failed on a full disk", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await wal.save(undefined, [entry(1, 1, 3000)]);
    await sleep(s.clock, 100);
    s.disk.inject({ operations: ["syncDirectory"], code: "ENOSPC" });
    await assert.rejects(wal.save(undefined, [entry(2, 1, 3000)]), WalWriteError);
    await wal.close();
  });

  simulated("resolves sync() only when the write in progress has finished", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    s.disk.inject({ operations: ["datasync"], path: ".wal", stallMs: 100 });
    const saved = wal.save(undefined, [entry(1)]).then(() => "saved");
    assert.equal(await Promise.race([saved, wal.sync().then(() => "synced")]), "saved");
    await wal.close();
  });

  for (const failing of ["preallocate", "syncDirectory"] as const)
    simulated(`closes no file during an fsync if it fails to ${failing} while opening`, async (s) => {
      await (await Wal.create(optionsOf(s), METADATA)).close();
      s.disk.inject({ operations: ["datasync"], stallMs: 100 });
      s.disk.inject({ operations: [failing], stallMs: 50, code: "EIO" });
      await assert.rejects(Wal.open(optionsOf(s), ALL), { name: "FileError", operation: failing });
      assert.deepEqual(s.disk.openPaths("all"), []);
    });

  simulated("closes its segments even if the prepared one cannot be removed", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await sleep(s.clock, 100);
    s.disk.inject({ operations: ["remove"], code: "EROFS" });
    await assert.rejects(wal.close(), { name: "FileError", operation: "remove" });
    assert.deepEqual(s.disk.openPaths("all"), []);
  });

  simulated("reclaims the space of the next segment that a killed process had prepared", async (s) => {
    const first = await Wal.create(optionsOf(s), METADATA);
    await sleep(s.clock, 100);
    for (let i = 1; i <= 7; i++) await first.save(undefined, [entry(i, 1, 900)]);
    await sleep(s.clock, 100);
    assert.ok((await s.disk.list(DIRECTORY)).includes("1.tmp"));
    s.disk.capacityBytes = s.disk.usedBytes;
    const { wal } = await opened(optionsOf(s, 4096, s.disk.crash({ powerLoss: false })));
    await sleep(s.clock, 5000);
    assert.equal(wal.outOfSpace, false);
    await wal.close();
  });

  simulated("does not mistake its own unrenamed segment for one that a killed process left", async (s) => {
    await s.disk.makeDirectory(DIRECTORY);
    const pipeline = new SegmentPipeline({ ...optionsOf(s), segmentBytes: 4096 });
    await sleep(s.clock, 100);
    await s.disk.rename(pipeline.take()!.file.path, `${DIRECTORY}/${segmentFileName(0, 0)}`);
    await sleep(s.clock, 100);
    s.disk.capacityBytes = s.disk.usedBytes;
    const { file } = pipeline.take()!;
    await sleep(s.clock, 3000);
    assert.deepEqual([pipeline.outOfSpace, await file.isAtPath()], [true, true]);
    await pipeline.close();
  });

  simulated("replaces a prepared segment that it may not open, such as one left by a root process", async (s) => {
    await s.disk.makeDirectory(DIRECTORY);
    const left = await s.disk.open(`${DIRECTORY}/0.tmp`, "create");
    s.disk.inject({ operations: ["open"], path: "/0.tmp", code: "EACCES" });
    const wal = await Wal.create(optionsOf(s), METADATA);
    await sleep(s.clock, 2000);
    assert.equal(await left.isAtPath(), false);
    assert.ok((await s.disk.list(DIRECTORY)).includes("0.tmp"));
    await wal.close();
  });

  simulated("logs every minute that the next segment cannot be prepared, and stays in the current one", async (s) => {
    const lines: string[] = [];
    const log = { ...SILENT_LOGGER, error: (message: string) => void lines.push(message) };
    s.disk.inject({ operations: ["open"], path: "/0.tmp", code: "EMFILE", times: 150 });
    const wal = await Wal.create({ ...optionsOf(s), log }, METADATA);
    for (let i = 1; i <= 200; i++) await wal.save({ term: 1, vote: VOTE, commit: 0 }, [entry(i)]);
    await sleep(s.clock, 149_000);
    const line = "failed to preallocate space when creating a new WAL";
    assert.deepEqual(lines, [line, line, line]);
    await sleep(s.clock, 5000);
    await wal.save(undefined, [entry(201)]);
    await wal.close();
    assert.equal((await contentsOf(s.disk)).entries.length, 201);
  });

  simulated("reports outOfSpace with half a segment left and no next one, and recovers automatically", async (s) => {
    const segmentBytes = 1 << 16;
    const wal = await Wal.create(optionsOf(s, segmentBytes), METADATA);
    await sleep(s.clock, 100);
    assert.equal(wal.outOfSpace, false);
    // Leave space for the existing files, but not for a third segment.
    s.disk.capacityBytes = s.disk.usedBytes + 8192;
    let index = 0;
    const fill = async (bytes: number): Promise<void> => {
      for (let written = 0; written < bytes; written += 1000) await wal.save(undefined, [entry(++index, 1, 950)]);
    };
    await fill(segmentBytes + 8000);
    await sleep(s.clock, 100);
    assert.equal((await s.disk.list(DIRECTORY)).filter((name) => name.endsWith(".wal")).length, 2);
    assert.equal(wal.outOfSpace, false);
    // The second segment is preallocated, so its writes succeed on the full disk.
    s.disk.capacityBytes = s.disk.usedBytes;
    await fill(segmentBytes / 2);
    assert.equal(wal.outOfSpace, true);
    s.disk.capacityBytes = 1 << 30;
    await sleep(s.clock, 2000);
    assert.equal(wal.outOfSpace, false);
    await fill(segmentBytes);
    await wal.close();
    const { entries: read } = await contentsOf(s.disk);
    assert.equal(read.length, index);
    assert.ok((await s.disk.list(DIRECTORY)).length >= 3);
  });

  simulated("waits for free space when it must write beyond the preallocated size on a full disk", async (s) => {
    const segmentBytes = 1 << 16;
    const wal = await Wal.create(optionsOf(s, segmentBytes), METADATA);
    await sleep(s.clock, 100);
    s.disk.capacityBytes = s.disk.usedBytes;
    let durable = 0;
    const total = 200;
    const saves = Array.from({ length: total }, (_, i) =>
      wal.save(undefined, [entry(i + 1, 1, 950)]).then(() => {
        durable++;
      }),
    );
    const late = wal.save(undefined, [entry(total + 1, 1, 950)]);
    await sleep(s.clock, 10_000);
    assert.ok(durable < total && wal.outOfSpace, `${durable} of ${total} saves ended on the full disk`);
    assert.equal(wal.failure, undefined);
    s.disk.capacityBytes = 1 << 30;
    await Promise.all([...saves, late]);
    await wal.close();
    assert.equal((await contentsOf(s.disk)).entries.length, total + 1);
  });

  simulated("reports outOfSpace and the segment's name if a preallocated write fails (copy on write)", async (s) => {
    const errors: unknown[] = [];
    const log = { ...SILENT_LOGGER, error: (_: string, fields?: LogFields) => void errors.push(fields?.["error"]) };
    const wal = await Wal.create({ ...optionsOf(s, 1 << 20), log }, METADATA);
    await sleep(s.clock, 100);
    s.disk.inject({ operations: ["write"], path: ".wal", code: "ENOSPC", times: 3 });
    const save = wal.save(undefined, [entry(1)]);
    await sleep(s.clock, 1500);
    assert.equal(wal.outOfSpace, true);
    await save;
    assert.equal(wal.outOfSpace, false);
    assert.deepEqual(errors, [`write ${DIRECTORY}/${segmentFileName(0, 0)}: no space left on device`]);
    await wal.close();
  });

  for (const operation of ["truncate", "rename"] as const)
    simulated(`waits for free space if it cannot ${operation} a segment during a rotation`, async (s) => {
      const wal = await Wal.create(optionsOf(s), METADATA);
      await sleep(s.clock, 100);
      s.disk.inject({ operations: [operation], path: DIRECTORY, code: "ENOSPC", times: 2 });
      const startMs = s.clock.now();
      for (const each of entries(1, 100)) await wal.save(undefined, [each]);
      assert.ok(s.clock.now() - startMs > 2000, "it has waited");
      await wal.close();
      assert.deepEqual((await contentsOf(s.disk)).entries, entries(1, 100));
    });

  simulated("rejects saves that wait for free space when it is closed, and keeps durable records", async (s) => {
    const wal = await Wal.create(optionsOf(s, 1 << 16), METADATA);
    await wal.save(undefined, entries(1, 3));
    await sleep(s.clock, 100);
    s.disk.capacityBytes = s.disk.usedBytes;
    const save = assert.rejects(wal.save(undefined, [entry(4, 1, 200_000)]), WalWriteError);
    await sleep(s.clock, 3000);
    await wal.close();
    await save;
    assert.equal((await contentsOf(s.disk)).entries.length, 3);
  });

  simulated("opens on a full disk, reads, and writes to preallocated space", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await wal.save({ term: 1, vote: VOTE, commit: 0 }, entries(1, 3));
    await wal.close();
    s.disk.capacityBytes = s.disk.usedBytes;
    const again = await opened(optionsOf(s));
    await sleep(s.clock, 50);
    assert.equal(again.wal.outOfSpace, false);
    assert.equal(again.contents.entries.length, 3);
    await again.wal.save(undefined, [entry(4)]);
    await again.wal.close();
    assert.equal((await contentsOf(s.disk)).entries.length, 4);
  });

  simulated("is not truncated by a repair if it is intact, or damaged rather than torn", async (s) => {
    const wal = await Wal.create(optionsOf(s), METADATA);
    await wal.save({ term: 1, vote: VOTE, commit: 0 }, entries(1, 9));
    await wal.close();
    const path = `${DIRECTORY}/${(await s.disk.list(DIRECTORY))[0]}`;
    assert.deepEqual(await repairWal(s.disk, DIRECTORY, SILENT_LOGGER), { ok: true, path, truncatedAt: undefined });
    const file = await s.disk.open(path, "write");
    await file.writev([Uint8Array.of(0xff)], Buffer.from(s.disk.contents(path)).indexOf(entry(5).data));
    await file.close();
    const damaged = s.disk.contents(path).slice();
    const repaired = await repairWal(s.disk, DIRECTORY, SILENT_LOGGER);
    assert.equal(!repaired.ok && repaired.problem.kind, "damaged");
    assert.deepEqual(s.disk.contents(path), damaged);
  });

  simulated("fails to be created on a full disk, with ENOSPC and without leaving a WAL", async (s) => {
    s.disk.capacityBytes = 1000;
    await assert.rejects(
      Wal.create(optionsOf(s), METADATA),
      (error: unknown) => error instanceof FileError && error.code === "ENOSPC",
    );
    const read = await readWal(s.disk, DIRECTORY, ALL);
    assert.equal(read.ok ? undefined : read.problem.kind, "noFiles");
  });
});
