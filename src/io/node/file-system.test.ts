import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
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
import { fill, smallFileSystem } from "../../../test/support/small-file-system.ts";
import { FileError } from "../file-system.ts";
import { SILENT_LOGGER } from "../logger.ts";
import { NodeFileSystem } from "./file-system.ts";
import { partsAfter } from "./write-all.ts";

let folder = "";
before(() => {
  folder = mkdtempSync(join(tmpdir(), "etcd-ts-io-"));
});
after(() => rmSync(folder, { recursive: true, force: true }));

const fileSystem = new NodeFileSystem();
const path = (name: string): string => join(folder, name);
const hasFlock = spawnSync("flock", ["--version"]).error === undefined;
const failsWith = (code: string) => (error: unknown) => error instanceof FileError && error.code === code;

describe("NodeFileSystem", () => {
  it("accepts non-UTF-8 bytes in paths, including that of a lock file", {
    skip: process.platform !== "linux" && "refused",
  }, async () => {
    const withoutFlock = new NodeFileSystem({ flockProgram: null });
    await withoutFlock.makeDirectory(path("raw\udcff"));
    assert.ok(existsSync(Buffer.concat([Buffer.from(path("raw")), Uint8Array.of(0xff)])));
    const file = await withoutFlock.open(path("raw\udcff/db"), "create");
    const again = await withoutFlock.open(path("raw\udcff/db"), "write");
    assert.deepEqual([await file.lock(), await again.lock()], [true, false]);
    await again.close();
    await file.close();
    assert.deepEqual(await withoutFlock.list(path("raw\udcff")), ["db"]);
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

  for (const fallocateProgram of ["fallocate", null, "no-such-program-anywhere"])
    it(`preallocates real blocks and keeps the existing content (fallocate: ${fallocateProgram})`, async () => {
      const name = path(`preallocated-${fallocateProgram}`);
      const file = await new NodeFileSystem({ fallocateProgram }).open(name, "create");
      await file.writevDurable([Buffer.from("head")], 0);
      await file.preallocate(3_000_001);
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

  it("fails with ENOSPC when asked to preallocate more than is free, without allocating any block", async () => {
    // The real fallocate would take all free space before failing, which would break concurrent tests.
    const fallocateProgram = path("noting-fallocate");
    writeFileSync(fallocateProgram, '#!/bin/sh\necho "$2" >> "$0.calls"\nexit 1\n', { mode: 0o755 });
    const file = await new NodeFileSystem({ fallocateProgram }).open(path("too-large"), "create");
    await file.writev([new Uint8Array(3)], 0);
    const { blocks, bsize } = statfsSync(folder);
    assert.equal(await file.lock({ reserveBytes: 2 * blocks * bsize }), true);
    await assert.rejects(file.preallocate(2 * blocks * bsize), failsWith("ENOSPC"));
    assert.equal(await file.size(), 3);
    await file.preallocate(100_000);
    if (process.platform === "linux") assert.equal(readFileSync(`${fallocateProgram}.calls`, "utf8"), "100000\n");
    await file.close();
  });

  it("preallocates on a file system that neither supports fallocate nor reports its size", async (t) => {
    const disk = smallFileSystem(10, "ramfs");
    if (typeof disk === "string") return t.skip(disk);
    t.after(disk.remove);
    const file = await fileSystem.open(join(disk.path, "segment"), "create");
    await file.preallocate(3_000_000);
    assert.equal(await file.size(), 3_000_000);
    await file.close();
  });

  it("grants locks on private files without taking a system lock", async () => {
    const warnings: string[] = [];
    const log = { ...SILENT_LOGGER, warn: (text: string) => void warnings.push(text) };
    const options = { isPrivate: true, flockProgram: "no-such-program-anywhere", log };
    const file = await new NodeFileSystem(options).open(path("private"), "write");
    assert.equal(await file.lock(), true);
    assert.deepEqual(warnings, []);
    await file.close();
  });

  for (const flockProgram of ["flock", null, "no-such-program-anywhere"])
    it(`denies a second lock until the first file is closed (flock: ${flockProgram})`, {
      skip: flockProgram === "flock" && !hasFlock ? "flock(1) is not installed" : false,
    }, async () => {
      const warnings: string[] = [];
      const log = {
        debug() {},
        info() {},
        warn: (message: string) => void warnings.push(message),
        error() {},
        with: () => log,
      };
      const locking = new NodeFileSystem({ flockProgram, log });
      const name = path(`locked-${flockProgram}`);
      const first = await locking.open(name, "write");
      const second = await locking.open(name, "write");
      assert.equal(await first.lock(), true);
      assert.equal(await first.lock(), true);
      assert.equal(await second.lock(), false);
      await first.writevDurable([new Uint8Array(1)], 0);
      assert.equal(await second.lock(), false);
      await first.close();
      assert.equal(await second.lock({ reserveBytes: 1000 }), true);
      await second.close();
      assert.equal(warnings.length > 0, flockProgram !== "flock");
      assert.deepEqual(
        (await fileSystem.list(folder)).filter((each) => each.includes(".lock")),
        [],
      );
    });

  it("reports why the flock program did not start, or how it exited", async () => {
    writeFileSync(path("failing"), "#!/bin/sh\nexit 65\n", { mode: 0o755 });
    for (const [flockProgram, reason] of [
      [path("failing"), /^lock .*unlocked: flock ended with status 65; the file system may not support locks$/],
      [path("x".repeat(300)), /^start flock for .*unlocked: file name too long$/],
    ] as const) {
      const file = await new NodeFileSystem({ flockProgram }).open(path("unlocked"), "write");
      await assert.rejects(file.lock(), { name: "FileError", message: reason });
      await file.close();
    }
  });

  it("locks and preallocates with one child process, and still locks without fallocate(1)", {
    skip: hasFlock && process.platform === "linux" ? false : "needs flock(1), and fallocate(1) on Linux",
  }, async () => {
    for (const fallocateProgram of ["fallocate", "no-such-program-anywhere"]) {
      const name = path(`both-${fallocateProgram}`);
      const locking = new NodeFileSystem({ fallocateProgram });
      const file = await locking.open(name, "create");
      assert.equal(await file.lock({ reserveBytes: 3_000_000 }), true);
      assert.equal(statSync(name).blocks * 512 >= 3_000_000, fallocateProgram === "fallocate");
      const other = await locking.open(name, "write");
      assert.equal(await other.lock({ reserveBytes: 3_000_000 }), false);
      await file.close();
      await other.close();
    }
  });

  it("without flock(1), takes over the lock file of a dead process but not of a live one", async () => {
    const locking = new NodeFileSystem({ flockProgram: null });
    const gone = spawnSync(process.execPath, ["-e", "process.stdout.write(String(process.pid))"]);
    const file = await locking.open(path("stale"), "write");
    const lockFile = path(`.lock-${statSync(path("stale")).ino}`);
    writeFileSync(lockFile, `${gone.stdout.toString()} 12345\n`);
    assert.equal(await file.lock(), true);
    await file.close();
    // This process's PID with a different start time simulates a reused PID.
    writeFileSync(lockFile, `${process.pid} 1\n`);
    const again = await locking.open(path("stale"), "write");
    assert.equal(await again.lock(), process.platform === "linux");
    await again.close();
  });

  it("without flock(1), takes over a dead process's lock file if the path is too long for a socket", async () => {
    const long = path("long".repeat(30));
    mkdirSync(long);
    const file = await new NodeFileSystem({ flockProgram: null }).open(join(long, "stale"), "write");
    // This process's PID with a different start time simulates a reused PID.
    writeFileSync(join(long, `.lock-${statSync(join(long, "stale")).ino}`), `${process.pid} 1 .lock-1.s`);
    assert.equal(await file.lock(), process.platform === "linux");
    await file.close();
  });

  it("without flock(1), detects a live owner in another container, whose PID is unknown here", async () => {
    const locking = new NodeFileSystem({ flockProgram: null });
    const held = await locking.open(path("contained"), "write");
    assert.equal(await held.lock(), true);
    const lockFile = path(`.lock-${statSync(path("contained")).ino}`);
    const [, , socket] = readFileSync(lockFile, "latin1").split(" ");
    writeFileSync(lockFile, `${process.pid} 1 ${socket}`);
    const other = await locking.open(path("contained"), "write");
    assert.equal(await other.lock(), false);
    await held.close();
    assert.equal(await other.lock(), true);
    await other.close();
    assert.deepEqual(
      (await fileSystem.list(folder)).filter((each) => each.includes(".lock")),
      [],
    );
  });

  it("without flock(1), locking on a full disk fails like any write, and leaves no files", async (t) => {
    const disk = smallFileSystem(1);
    if (typeof disk === "string") return t.skip(disk);
    t.after(disk.remove);
    const file = await new NodeFileSystem({ flockProgram: null }).open(join(disk.path, "segment"), "create");
    fill(join(disk.path, "ballast"));
    await assert.rejects(file.lock(), failsWith("ENOSPC"));
    assert.deepEqual(await fileSystem.list(disk.path), ["ballast", "segment"]);
    await fileSystem.remove(join(disk.path, "ballast"));
    assert.equal(await file.lock(), true);
    await file.close();
  });

  it("without flock(1), detects a flock held by another program", {
    skip: hasFlock && process.platform === "linux" ? false : "needs flock(1) and /proc/locks",
  }, async () => {
    const held = await fileSystem.open(path("foreign"), "write");
    assert.equal(await held.lock(), true);
    const other = await new NodeFileSystem({ flockProgram: null }).open(path("foreign"), "write");
    assert.equal(await other.lock(), false);
    await held.close();
    assert.equal(await other.lock(), true);
    await other.close();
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
