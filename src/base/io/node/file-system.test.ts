import assert from "node:assert/strict";
import {
  chmodSync,
  existsSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statfsSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, describe, it } from "node:test";
import { fill, smallFileSystem } from "../../../../test/support/small-file-system.ts";
import { FileError } from "../file-system.ts";
import { NodeFileSystem } from "./file-system.ts";
import { partsAfter } from "./write-all.ts";

let folder = "";
before(() => {
  folder = mkdtempSync(join(tmpdir(), "etcd-ts-io-"));
});
after(() => rmSync(folder, { recursive: true, force: true }));

const fileSystem = new NodeFileSystem();
const path = (name: string): string => join(folder, name);
const failsWith = (code: string) => (error: unknown) => error instanceof FileError && error.code === code;

describe("NodeFileSystem", () => {
  it("accepts non-UTF-8 bytes in paths", {
    skip: process.platform !== "linux" && "refused",
  }, async () => {
    await fileSystem.makeDirectory(path("raw\udcff"));
    assert.ok(existsSync(Buffer.concat([Buffer.from(path("raw")), Uint8Array.of(0xff)])));
    const file = await fileSystem.open(path("raw\udcff/db"), "create");
    const again = await fileSystem.open(path("raw\udcff/db"), "write");
    assert.deepEqual([await file.lock(), await again.lock()], [true, false]);
    await again.close();
    await file.close();
    assert.deepEqual(await fileSystem.list(path("raw\udcff")), ["db"]);
  });

  it("honours the open mode: read needs a file, create needs none, write keeps the content, truncate empties it", async () => {
    await assert.rejects(fileSystem.open(path("modes"), "read"), failsWith("ENOENT"));
    const created = await fileSystem.open(path("modes"), "create");
    await created.writev([new Uint8Array([1, 2, 3])], 0);
    await created.close();
    assert.equal(statSync(path("modes")).mode & 0o777, 0o600);
    await assert.rejects(fileSystem.open(path("modes"), "create"), failsWith("EEXIST"));
    const kept = await fileSystem.open(path("modes"), "write");
    assert.equal(await kept.size(), 3);
    await kept.close();
    const emptied = await fileSystem.open(path("modes"), "truncate");
    assert.equal(await emptied.size(), 0);
    await emptied.close();
    const reader = await fileSystem.open(path("modes"), "read");
    await assert.rejects(reader.writev([new Uint8Array(1)], 0), failsWith("EBADF"));
    await reader.close();
    await reader.close();
  });

  it("reports system errors with Go's messages, as in etcd's responses and logs", async () => {
    const none = path("none");
    await assert.rejects(fileSystem.open(none, "read"), { message: `open ${none}: no such file or directory` });
  });

  it("fails to create a directory under a file, in place of a file, or where the system allows none", {
    timeout: 5000,
  }, async () => {
    writeFileSync(path("plain"), "");
    for (const bad of [path("plain"), path("plain/below"), ...(existsSync("/proc/self") ? ["/proc/etcd/data"] : [])])
      await assert.rejects(fileSystem.makeDirectory(bad), FileError);
    await fileSystem.makeDirectory(path("made/below"));
    await fileSystem.makeDirectory(path("made/below"));
  });

  it("lists in byte order, renames, removes, and returns undefined from stat() for a missing path", async () => {
    const below = path("dir/a/b");
    await fileSystem.makeDirectory(below);
    for (const name of ["b", "B", "a10", "a2"]) writeFileSync(join(below, name), name);
    assert.deepEqual(await fileSystem.list(below), ["B", "a10", "a2", "b"]);
    await fileSystem.rename(join(below, "b"), join(below, "B"));
    await fileSystem.syncDirectory(below);
    assert.equal(readFileSync(join(below, "B"), "utf8"), "b");
    await fileSystem.remove(join(below, "B"));
    await fileSystem.remove(join(below, "B"));
    assert.equal(await fileSystem.stat(join(below, "B")), undefined);
    assert.equal((await fileSystem.stat(below))?.isDirectory, true);
    await assert.rejects(fileSystem.remove(below), FileError);
    await assert.rejects(fileSystem.list(path("none")), failsWith("ENOENT"));
  });

  it("syncs directories, and skips those that are unreadable or do not support it", async () => {
    await assert.rejects(fileSystem.syncDirectory(path("none")), failsWith("ENOENT"));
    if (existsSync("/proc/self")) await fileSystem.syncDirectory("/proc");
    const closed = path("closed");
    mkdirSync(closed, { mode: 0o311 });
    const isRoot = process.geteuid?.() === 0;
    chmodSync(folder, 0o755);
    if (isRoot) process.seteuid!(65534);
    try {
      await fileSystem.syncDirectory(closed);
    } finally {
      if (isRoot) process.seteuid!(0);
    }
  });

  it("writes thousands of parts of any size at the right offsets, durably or not, and reads them back", async () => {
    const file = await fileSystem.open(path("parts"), "create");
    const parts: Uint8Array[] = [];
    for (let i = 0; i < 3000; i++) parts.push(new Uint8Array(i % 7).fill(i));
    const expected = Buffer.concat(parts);
    await file.writev(parts, 5);
    assert.equal(file.writevDurableSync(parts, 5), false, "a plain write went before");
    await file.writevDurable(parts, 5 + expected.length);
    await file.datasync();
    await file.writevDurable(parts, 5 + 2 * expected.length);
    await file.writevDurable([], 0);
    assert.equal(file.writevDurableSync(parts, 5 + 3 * expected.length), process.platform === "linux");
    const times = process.platform === "linux" ? 4 : 3;
    const all = new Uint8Array(expected.length * 4 + 50);
    assert.equal(await file.read(all, 5), expected.length * times);
    const written = Buffer.concat(Array.from({ length: times }, () => expected));
    assert.deepEqual(Buffer.from(all.subarray(0, written.length)), written);
    const few = new Uint8Array(10);
    assert.equal(file.readSync(few, 5), 10);
    assert.deepEqual(Buffer.from(few), expected.subarray(0, 10));
    assert.equal(file.readSync(few, 1e9), 0);
    await file.truncate(7);
    assert.equal(await file.size(), 7);
    await file.close();
    await assert.rejects(file.datasync(), failsWith("EBADF"));
  });

  it("fails to read or write a closed file, even after its descriptor number was reused", async () => {
    writeFileSync(path("closed-one"), "one");
    writeFileSync(path("next-one"), "two");
    const file = await fileSystem.open(path("closed-one"), "write");
    await file.writevDurable([Buffer.from("one")], 0);
    await file.close();
    const next = await Promise.all(Array.from({ length: 8 }, () => fileSystem.open(path("next-one"), "write")));
    const bytes = new Uint8Array(3);
    await assert.rejects(file.read(bytes, 0), failsWith("EBADF"));
    assert.throws(() => file.readSync(bytes, 0), failsWith("EBADF"));
    assert.equal(file.writevDurableSync([bytes], 0), false);
    await assert.rejects(file.writevDurable([bytes], 0), failsWith("EBADF"));
    await assert.rejects(file.writev([bytes], 0), failsWith("EBADF"));
    await assert.rejects(file.truncate(0), failsWith("EBADF"));
    await assert.rejects(file.datasync(), failsWith("EBADF"));
    assert.equal(readFileSync(path("next-one"), "utf8"), "two");
    for (const each of next) await each.close();
  });

  it("keeps writing to the same file after a rename", async () => {
    const file = await fileSystem.open(path("old-name"), "create");
    await fileSystem.rename(path("old-name"), path("new-name"));
    await file.writevDurable([Buffer.from("hello")], 0);
    assert.equal(readFileSync(path("new-name"), "utf8"), "hello");
    await file.close();
  });

  for (const type of [undefined, "ramfs"] as const)
    it(`preallocates real blocks and keeps the existing content, ${type ? "without" : "with"} fallocate(2)`, async (t) => {
      const disk = type && smallFileSystem(10, type);
      if (typeof disk === "string") return t.skip(disk);
      if (disk !== undefined) t.after(disk.remove);
      const name = join(disk?.path ?? folder, "preallocated");
      const file = await fileSystem.open(name, "create");
      const zeroWrites = t.mock.method(file, "writevDurable");
      await file.writevDurable([Buffer.from("head")], 0);
      await file.preallocate(3_000_001);
      assert.equal(zeroWrites.mock.callCount() > 1, type !== undefined || process.platform !== "linux");
      const stat = statSync(name);
      assert.equal(stat.size, 3_000_001);
      assert.ok(stat.blocks * 512 >= 3_000_000, `blocks: ${stat.blocks}`);
      await file.preallocate(10);
      assert.equal(await file.size(), 3_000_001);
      const bytes = readFileSync(name);
      assert.equal(bytes.toString("latin1", 0, 4), "head");
      assert.ok(bytes.subarray(4).every((byte) => byte === 0));
      await file.close();
    });

  it("fails with ENOSPC when asked to preallocate more than is free, without allocating any block", async (t) => {
    const disk = smallFileSystem(1);
    if (typeof disk === "string") return t.skip(disk);
    t.after(disk.remove);
    const file = await fileSystem.open(join(disk.path, "too-large"), "create");
    await file.writev([new Uint8Array(3)], 0);
    const { blocks, bsize, bfree } = statfsSync(disk.path);
    await assert.rejects(file.preallocate(2 * blocks * bsize), failsWith("ENOSPC"));
    assert.deepEqual([await file.size(), statfsSync(disk.path).bfree], [3, bfree]);
    await file.preallocate(100_000);
    assert.equal(await file.size(), 100_000);
    await file.close();
  });

  it("grants locks on private files without taking a system lock", async () => {
    const file = await new NodeFileSystem({ isPrivate: true }).open(path("private"), "write");
    const other = await fileSystem.open(path("private"), "write");
    assert.deepEqual([await file.lock(), await other.lock()], [true, true]);
    await file.close();
    await other.close();
  });

  it("denies a second lock until the first file is closed", async () => {
    const first = await fileSystem.open(path("locked"), "write");
    const second = await fileSystem.open(path("locked"), "write");
    assert.equal(await first.lock(), true);
    assert.equal(await first.lock(), true);
    assert.equal(await second.lock(), false);
    await first.writevDurable([new Uint8Array(1)], 0);
    assert.equal(await second.lock(), false);
    await first.close();
    assert.equal(await second.lock(), true);
    await second.close();
  });

  it("locks a file on a full disk", async (t) => {
    const disk = smallFileSystem(1);
    if (typeof disk === "string") return t.skip(disk);
    t.after(disk.remove);
    const file = await fileSystem.open(join(disk.path, "segment"), "create");
    fill(join(disk.path, "ballast"));
    assert.equal(await file.lock(), true);
    await file.close();
  });
});

describe("partsAfter()", () => {
  it("drops exactly the bytes written, at every offset", () => {
    const parts = [Buffer.from("abc"), Buffer.from(""), Buffer.from("d"), Buffer.from("efgh")];
    const whole = Buffer.concat(parts);
    for (let cut = 0; cut < whole.length; cut++)
      assert.deepEqual(Buffer.concat(partsAfter(parts, cut)), whole.subarray(cut));
  });
});
