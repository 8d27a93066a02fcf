/**
 * Tests which system calls make data durable, and how their errors are handled. Neither a simulated disk nor killing a
 * process can show that.
 */
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, it, type TestContext } from "node:test";
import { BLOCK_BYTES } from "../file-system.ts";
import { NodeFileSystem } from "./file-system.ts";

const BLOCK = new Uint8Array(BLOCK_BYTES);
const PART = Buffer.from("record");

type SystemCall = "write" | "writev" | "writevSync" | "fdatasync" | "fsync";
type Call = (fd: number, ...args: unknown[]) => unknown;

function isDurable(fd: number): boolean {
  const flags = /^flags:\s*(\d+)/m.exec(fs.readFileSync(`/proc/self/fdinfo/${fd}`, "utf8"))![1]!;
  return (Number.parseInt(flags, 8) & fs.constants.O_DSYNC) !== 0;
}

function failure(code: string): Call {
  const error = Object.assign(new Error(code), { code });
  return (_fd, ...args) => {
    const done = args.at(-1);
    if (typeof done !== "function") throw error;
    setImmediate(() => done(error, 0));
  };
}

/**
 * Creates a file whose system calls are recorded. `calls` returns the writes and syncs since it was last called. `next`
 * replaces one system call with a stub, which receives the real function.
 */
async function watched(t: TestContext) {
  const folder = fs.mkdtempSync(join(tmpdir(), "etcd-ts-calls-"));
  const fileSystem = new NodeFileSystem();
  const file = await fileSystem.open(join(folder, "file"), "create");
  t.after(async () => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
    await file.close();
    fs.rmSync(folder, { recursive: true });
  });
  const seen: string[] = [];
  const replaced = new Map<SystemCall, (real: Call) => Call>();
  for (const name of ["write", "writev", "writevSync", "fdatasync", "fsync"] as const) {
    const real = fs[name] as Call;
    t.mock.method(fs, name, (fd: number, ...args: unknown[]) => {
      if (name.startsWith("write")) seen.push(isDurable(fd) ? "durable write" : "write");
      else seen.push(`${name} ${fs.fstatSync(fd).isDirectory() ? "folder" : "file"}`);
      const call = replaced.get(name)?.(real) ?? real;
      replaced.delete(name);
      return call(fd, ...args);
    });
  }
  syncBuiltinESMExports();
  const next = (name: SystemCall, replace: (real: Call) => Call): void => void replaced.set(name, replace);
  return { fileSystem, folder, file, next, calls: () => seen.splice(0) };
}

describe("a file", { skip: process.platform !== "linux" && "needs /proc" }, () => {
  it("is written durably with O_DSYNC, for whole and partial blocks, synchronously and asynchronously", async (t) => {
    const { file, calls } = await watched(t);
    for (const bytes of [BLOCK, PART]) {
      await file.writevDurable([bytes], 0);
      assert.deepEqual(new Set(calls()), new Set(["durable write"]));
      assert.equal(file.writevDurableSync([bytes], 0), true);
      assert.deepEqual(calls(), ["durable write"]);
    }
  });

  it("is fully synced by a durable write that follows a plain write", async (t) => {
    const { file, calls } = await watched(t);
    await file.writevDurable([PART], 0);
    await file.writev([PART], BLOCK_BYTES);
    assert.deepEqual(calls(), ["durable write", "write"]);
    assert.equal(file.writevDurableSync([PART], 0), false);
    await file.writevDurable([PART], 0);
    assert.deepEqual(calls(), ["write", "fdatasync file"]);
    await file.writevDurable([PART], 0);
    assert.deepEqual(calls(), ["durable write"]);
  });

  it("does not treat a write as synced if it was in flight when the sync started", async (t) => {
    const { file, calls } = await watched(t);
    await Promise.all([file.writev([PART], BLOCK_BYTES), file.datasync()]);
    calls();
    await file.writevDurable([PART], 0);
    assert.deepEqual(calls(), ["write", "fdatasync file"]);
  });

  it("reports a failed sync of itself or of its directory", async (t) => {
    const { fileSystem, folder, file, next, calls } = await watched(t);
    next("fdatasync", () => failure("EIO"));
    await assert.rejects(file.datasync(), { operation: "datasync", code: "EIO" });
    next("fsync", () => failure("EIO"));
    await assert.rejects(fileSystem.syncDirectory(folder), { operation: "syncDirectory", code: "EIO" });
    assert.deepEqual(calls(), ["fdatasync file", "fsync folder"]);
  });

  it("does not fall back to another method after a disk error in a durable write", async (t) => {
    const { file, next } = await watched(t);
    next("write", () => failure("EIO"));
    await assert.rejects(file.writevDurable([BLOCK], 0), { operation: "write", code: "EIO" });
    next("writevSync", () => failure("EIO"));
    assert.throws(() => file.writevDurableSync([BLOCK], 0), { operation: "write", code: "EIO" });
  });

  it("closes all its descriptors, even if the first close fails", async (t) => {
    const { file } = await watched(t);
    await file.writevDurable([BLOCK], 0);
    const close = fs.close;
    const failing: Call = (fd, done) => close(fd, () => failure("ENOSPC")(fd, done));
    t.mock.method(fs, "close").mock.mockImplementationOnce(failing as unknown as typeof close);
    syncBuiltinESMExports();
    await assert.rejects(file.close(), { operation: "close", code: "ENOSPC" });
    const { ino, dev } = fs.statSync(file.path);
    for (const fd of fs.readdirSync("/proc/self/fd")) {
      const open = fs.statSync(`/proc/self/fd/${fd}`, { throwIfNoEntry: false });
      assert.ok(open?.ino !== ino || open.dev !== dev, `descriptor ${fd} is open`);
    }
  });

  it("continues a short write at the right offset", async (t) => {
    const { file, next } = await watched(t);
    const firstPartOnly =
      (real: Call): Call =>
      (fd, parts, ...rest) =>
        real(fd, (parts as Uint8Array[]).slice(0, 1), ...rest);
    next("writev", firstPartOnly);
    await file.writevDurable([Buffer.from("one "), Buffer.from("two ")], 0);
    next("writevSync", firstPartOnly);
    assert.equal(file.writevDurableSync([Buffer.from("three "), Buffer.from("four")], 8), true);
    assert.equal(fs.readFileSync(file.path, "utf8"), "one two three four");
  });
});
