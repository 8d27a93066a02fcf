/** Tests failing writes and fsyncs, and concurrent users of the database file. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clock, countOf, options, PATH, put } from "../../../../test/support/disk-backend.ts";
import { MemoryDisk } from "../../../../test/support/memory-disk.ts";
import { utf8, utf8Text } from "../../../base/bytes.ts";
import { FileError } from "../../../base/io/file-system.ts";
import { Bucket } from "../../state/mvcc/backend.ts";
import { BoltBackend } from "./backend.ts";
import { BackendClosedError, BackendFatalError, BoltLockedError } from "./errors.ts";
import { OfflineBolt } from "./offline.ts";

for (const [operation, nth, code] of [
  ["write", 1, "EIO"],
  ["datasync", 1, "EIO"],
  ["datasync", 1, "ENOSPC"],
  ["datasync", 2, "EIO"],
  ["truncate", 1, "EIO"],
] as const)
  test(`a commit whose ${operation} ${nth} fails with ${code} is fatal: reported once, never retried, and reads continue`, async () => {
    const disk = new MemoryDisk();
    const reported: Error[] = [];
    const backend = await BoltBackend.open(options(disk, { onFatal: (error) => void reported.push(error) }));
    put(backend, 0, 100, "a");
    await backend.commit();
    put(backend, 50, 3000, "b");
    disk.failAt(operation, nth, code);
    let operations = 0;
    await assert.rejects(backend.commit(), BackendFatalError);
    disk.onOperation = (name) => void (name !== "read" && operations++);
    assert.equal(reported.length, 1);
    assert.ok(reported[0]!.cause instanceof FileError && reported[0]!.cause.code === code);
    assert.throws(() => backend.put(Bucket.Key, utf8("k"), utf8("v")), BackendFatalError);
    await assert.rejects(backend.commit(), BackendFatalError);
    assert.equal(utf8Text(backend.get(Bucket.Key, utf8("k000060"))!), "b60");
    assert.equal(countOf(backend), 3000);
    await backend.close();
    assert.equal(operations, 0, "nothing was written after the failure");
    // The file holds one of the two transactions.
    const reopened = await BoltBackend.open(options(disk));
    assert.ok([100, 3000].includes(countOf(reopened)));
    await reopened.close();
  });

test("a backend that fails in the middle of a batch writes none of it, even if a commit was about to start", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 10, "a");
  await backend.commit();
  put(backend, 10, 20, "b");
  const waiting = assert.rejects(backend.commit(), BackendFatalError);
  backend.put(Bucket.Key, utf8("k"), utf8("half of a batch"));
  backend.fail(new FileError("read", PATH, "EIO"));
  await waiting;
  await backend.close();
  const reopened = await BoltBackend.open(options(disk));
  assert.equal(countOf(reopened), 10);
  await reopened.close();
});

test("a second open of the same file is refused with a typed error", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  await assert.rejects(BoltBackend.open(options(disk)), BoltLockedError);
  await assert.rejects(OfflineBolt.open({ fileSystem: disk, clock, path: PATH }), BoltLockedError);
  await backend.close();
  await (await BoltBackend.open(options(disk))).close();
  assert.throws(() => backend.put(Bucket.Key, utf8("k"), utf8("v")), BackendClosedError);
  await assert.rejects(backend.commit(), BackendClosedError);
});

test("a defragmentation copy that a crash left behind is removed at startup", async () => {
  const disk = new MemoryDisk();
  await (await BoltBackend.open(options(disk))).close();
  disk.setContents(`${PATH}.tmp.123`, new Uint8Array(10));
  await (await BoltBackend.open(options(disk))).close();
  assert.deepEqual(await disk.list("data"), ["db"]);
});

test("a snapshot is unaffected by concurrent writes, and opens as a database", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 3000, "a");
  const hash = await backend.hash();
  const snapshot = await backend.snapshot();
  const chunks: Uint8Array[] = [];
  let round = 0;
  for await (const chunk of snapshot) {
    chunks.push(chunk);
    put(backend, 0, 3000, `b${round++}`);
    await backend.commit();
  }
  const bytes = Buffer.concat(chunks);
  assert.equal(bytes.length, snapshot.sizeBytes);
  disk.setContents("copy/db", bytes);
  const copy = await OfflineBolt.open({ fileSystem: disk, clock, path: "copy/db" });
  assert.deepEqual((await copy.check()).problems, []);
  assert.equal(utf8Text(copy.reader.get("key", utf8("k000077"))!), "a77");
  await copy.close();
  const restored = await BoltBackend.open(options(disk, { path: "copy/db" }));
  assert.equal(await restored.hash(), hash);
  await restored.close();
  assert.equal(backend.openReaders, 0);
  await backend.close();
});

test("a snapshot fails if the file is truncated meanwhile, instead of filling the rest with zeros", async () => {
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  const snapshot = await backend.snapshot();
  await snapshot.read();
  await backend.file.file.truncate(snapshot.sizeBytes - 1);
  await assert.rejects(snapshot.read(), { name: "FileError", code: "EOF" });
  snapshot.close();
  await backend.close();
});

test("after a defragmentation, errors contain the database's path and not the temporary one", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 100, "a");
  await backend.defragment();
  put(backend, 100, 200, "b");
  disk.failAt("write", 1, "EIO");
  const failure = await backend.commit().catch((error: unknown) => error);
  assert.ok(failure instanceof BackendFatalError && failure.cause instanceof FileError);
  assert.equal(failure.cause.path, PATH);
  assert.equal(backend.file.pager.damaged(7, "a reason").path, PATH);
  await backend.close();
});
