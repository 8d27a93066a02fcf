/** Tests defragmentation with concurrent writers, and on a failing disk. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { checked, dump, options, PATH, put } from "../../../../../test/support/disk-backend.ts";
import { MemoryBackend } from "../../../../../test/support/memory-backend.ts";
import { crashImage, MemoryDisk } from "../../../../../test/support/memory-disk.ts";
import { Prng } from "../../../../../test/support/prng.ts";
import { utf8 } from "../../../../base/bytes.ts";
import { FileError, type OpenMode } from "../../../../base/io/file-system.ts";
import { Bucket } from "../../../state/mvcc/backend.ts";
import { BoltBackend } from "../backend.ts";
import { BackendClosedError, BackendFatalError, BackendOutOfSpaceError, BoltLockedError } from "../errors.ts";

test("a failed defragmentation keeps the old file in use and leaves no copy behind", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 5000, "a");
  await backend.commit();
  for (const operation of ["write", "truncate"] as const) {
    disk.failAt(operation, 1, "ENOSPC");
    await assert.rejects(backend.defragment(), operation === "write" ? FileError : BackendOutOfSpaceError);
    assert.deepEqual(await disk.list("data"), ["db"]);
    put(backend, 0, 10, "b");
    await backend.commit();
    await checked(backend);
  }
  await backend.close();
});

test("a failed defragmentation reports its own error, even if removing its copy fails too", async (t) => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 5000, "a");
  await backend.commit();
  disk.failAt("write", 1, "EIO");
  t.mock.method(disk, "remove", (path: string) => Promise.reject(new FileError("remove", path, "EROFS")));
  await assert.rejects(backend.defragment(), { code: "EIO" });
  await backend.close();
});

test("the copy is removed even if closing it fails, as when NFS reports a full disk only on close", async (t) => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 5000, "a");
  await backend.commit();
  const open = disk.open.bind(disk);
  t.mock.method(disk, "open", async (path: string, mode: OpenMode) => {
    const file = await open(path, mode);
    t.mock.method(file, "close", () => Promise.reject(new FileError("close", path, "ENOSPC")));
    return file;
  });
  disk.failAt("datasync", 1, "ENOSPC");
  await assert.rejects(backend.defragment(), { operation: "datasync" });
  assert.deepEqual(await disk.list("data"), ["db"]);
  await backend.close();
});

test("a failed open of a locked database does not remove the copy of its running defragmentation", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 5000, "a");
  const done = backend.defragment();
  const copyIsThere = async (): Promise<boolean> =>
    (await disk.list("data")).some((name) => name.startsWith("db.tmp."));
  while (!(await copyIsThere())) await new Promise((resolve) => setImmediate(resolve));
  await assert.rejects(BoltBackend.open(options(disk)), BoltLockedError);
  await done;
  await checked(backend);
  await backend.close();
});

test("closing a database just before a defragmentation starts does not wait for the whole defragmentation", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 5000, "a");
  const refused = assert.rejects(backend.defragment(), BackendClosedError);
  // Let the defragmentation get as far as waiting for its initial commit.
  await new Promise((resolve) => setImmediate(resolve));
  await backend.close();
  await refused;
});

test("a retired database, which another file is about to replace, is no longer defragmented", async () => {
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  await backend.retire();
  await assert.rejects(backend.defragment(), BackendClosedError);
  await backend.close();
});

test("a defragmentation makes its copy durable before the rename, and loses no concurrent commit", async () => {
  const disk = new MemoryDisk({ recording: true });
  const backend = await BoltBackend.open(options(disk, { batchIntervalMs: 1e6 }));
  put(backend, 0, 4000, "a");
  await backend.commit();
  let image: Uint8Array | undefined;
  let before = "";
  disk.onOperation = (operation, path) => {
    if (operation !== "rename") return;
    const events = disk.events(path);
    assert.equal(events.at(-1)!.kind, "sync");
    // Everything is synced, so the image after a power loss is the complete file.
    image = crashImage(events, new Prng(1));
    before = dump(backend);
  };
  const done = backend.defragment();
  for (let round = 0; round < 12; round++) {
    put(backend, round * 500, round * 500 + 700, `b${round}`);
    for (let i = 0; i < 50; i++) backend.delete(Bucket.Key, utf8(`k${String(round * 97 + i).padStart(6, "0")}`));
    backend.endBatch();
    await backend.commit();
  }
  await done;
  assert.ok(image !== undefined);
  const other = new MemoryDisk();
  other.setContents(PATH, image);
  const copy = await BoltBackend.open(options(other));
  await checked(copy);
  await copy.close();
  assert.ok(before.length > 0);
  const last = dump(backend);
  await backend.close();
  const again = await BoltBackend.open(options(disk));
  assert.equal(dump(again), last);
  await checked(again);
  await again.close();
});

test("each round of a defragmentation copies what was committed during the one before, and a commit during the switch goes to the copy", async (t) => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk, { batchIntervalMs: 1e6, cacheBytes: 0 }));
  const twin = new MemoryBackend();
  let commits = 0;
  const change = (from: number, to: number): Promise<void> => {
    commits++;
    for (const each of [backend, twin]) {
      for (let i = from; i < to; i++) {
        const key = utf8(`k${10_000 + i}`);
        if (i % 10 === commits) each.delete(Bucket.Key, key);
        else each.put(Bucket.Key, key, utf8(`${commits}:${i}`.padEnd(40)));
      }
      each.put(Bucket.Key, utf8(`a${commits}`.padEnd(commits === 2 ? 20_000 : 300)), utf8("long key"));
      each.endBatch();
    }
    return backend.commit();
  };
  await change(0, 3000);
  // Each round pins a transaction. More than 2000 changed keys cause another round.
  const rounds = [
    async () => {
      for (const from of [0, 1000, 2000]) await change(from, from + 1000);
    },
    async () => {
      for (const from of [0, 700, 1400]) await change(from, from + 700);
    },
    () => change(2950, 3050),
  ];
  const pins = t.mock.method(backend.file, "pin").mock;
  const open = disk.open.bind(disk);
  t.mock.method(disk, "open", async (path: string, mode: OpenMode) => {
    const copy = await open(path, mode);
    const writev = copy.writev.bind(copy);
    let round = 0;
    copy.writev = async (parts, position) => {
      if (round < pins.callCount()) {
        assert.equal(backend.openReaders, 1, "commits leave the pages alone that a round reads");
        await rounds[round++]!();
      }
      await writev(parts, position);
    };
    return copy;
  });
  let last: Promise<void> | undefined;
  disk.onOperation = (operation) => {
    if (operation === "rename") last = change(0, 10);
  };
  const closed = t.mock.method(backend.file, "close").mock;
  await backend.defragment();
  await last;
  assert.equal(closed.callCount(), 1, "the room of the old file is given back");
  assert.equal(commits, 9);
  const killed = new MemoryDisk();
  killed.setContents(PATH, disk.contents(PATH));
  const again = await BoltBackend.open(options(killed));
  assert.ok(dump(again) === dump(twin), "the file has all that was committed");
  await Promise.all([again.close(), backend.close()]);
});

test("a defragmented database is still locked, and its commits are still durable", async () => {
  const disk = new MemoryDisk({ recording: true });
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 100, "a");
  await backend.defragment();
  await assert.rejects(BoltBackend.open(options(disk)), BoltLockedError);
  put(backend, 0, 100, "b");
  await backend.commit();
  const kinds = disk.events(PATH).map(({ kind }) => kind);
  assert.deepEqual(kinds.slice(-4), ["write", "sync", "write", "sync"], "pages, then the meta page");
  await backend.close();
});

test("a defragmentation whose rename runs out of space is abandoned, and the database keeps working", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 100, "a");
  disk.failAt("rename", 1, "ENOSPC");
  await assert.rejects(backend.defragment(), { name: "FileError", code: "ENOSPC" });
  put(backend, 0, 10, "b");
  await backend.commit();
  await checked(backend);
  await backend.close();
});

test("nothing is committed to a copy whose rename could not be made durable, even if the cause is a full disk", async (t) => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  t.mock.method(disk, "syncDirectory", async (path: string) => {
    assert.deepEqual(await disk.list(path), ["db"]);
    throw new FileError("syncDirectory", path, "ENOSPC");
  });
  await assert.rejects(backend.defragment(), { name: "BackendFatalError", message: /no space left/ });
  await backend.close();
});

test("a rename that fails with ENOENT is treated as possibly having succeeded", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  disk.failAt("rename", 1, "ENOENT");
  await assert.rejects(backend.defragment(), BackendFatalError);
  await backend.close();
});

test("a caller waiting for a commit gets the error when a defragmentation fails to rename its copy", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 100, "a");
  let waiting: Promise<void> | undefined;
  disk.onOperation = (operation) => {
    if (operation !== "rename") return;
    put(backend, 0, 10, "b");
    waiting = backend.commit();
  };
  disk.failAt("rename", 1, "EIO");
  await assert.rejects(backend.defragment(), BackendFatalError);
  await assert.rejects(waiting!, BackendFatalError);
  await backend.close();
});

test("writers that outpace a defragmentation get back-pressure, at most until it finishes", async () => {
  const backend = await BoltBackend.open(options(new MemoryDisk()));
  put(backend, 0, 50_000, "a");
  const done = backend.defragment();
  await backend.commit();
  const value = new Uint8Array(1 << 20);
  for (let i = 0; i < 40; i++) backend.put(Bucket.Key, utf8(`z${i}`), value);
  backend.endBatch();
  await backend.commit();
  const wasBehind = backend.isBehind;
  await done;
  const { isBehind } = backend;
  await backend.close();
  assert.deepEqual([wasBehind, isBehind], [true, false]);
});

test("a commit that runs out of space for its second meta page is copied in full by a running defragmentation", async () => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk, { batchIntervalMs: 1e6 }));
  put(backend, 0, 20_000, "a");
  const done = backend.defragment();
  await backend.commit();
  // Every commit changes this key, like the consistent index.
  put(backend, 0, 1, "b");
  await backend.commit();
  put(backend, 0, 2, "c");
  const { file } = backend;
  const { state } = file;
  disk.onOperation = (operation, path) => {
    if (operation === "write" && path === PATH && file.state !== state) throw new FileError(operation, path, "ENOSPC");
  };
  await assert.rejects(backend.commit({ bothMetaPages: true }), BackendOutOfSpaceError);
  await done;
  disk.onOperation = undefined;
  const crashed = new MemoryDisk();
  crashed.setContents(PATH, disk.contents(PATH));
  await backend.close();
  const again = await BoltBackend.open(options(crashed));
  const first = dump(again).split(",", 2);
  await again.close();
  assert.deepEqual(first, ["k000000=2c0", "k000001=2c1"]);
});

test("close() waits until a running defragmentation has removed its copy", async (t) => {
  const disk = new MemoryDisk();
  const backend = await BoltBackend.open(options(disk));
  put(backend, 0, 5000, "a");
  await backend.commit();
  const open = disk.open.bind(disk);
  let closed: Promise<string[]> | undefined;
  t.mock.method(disk, "open", async (path: string, mode: OpenMode) => {
    const file = await open(path, mode);
    closed ??= backend.close().then(() => disk.list("data"));
    // Allow enough event-loop iterations for a close() that did not wait to finish.
    for (let i = 0; i < 50; i++) await new Promise((resolve) => setImmediate(resolve));
    return file;
  });
  await assert.rejects(backend.defragment(), /cancelled/);
  assert.deepEqual(await closed, ["db"]);
});
