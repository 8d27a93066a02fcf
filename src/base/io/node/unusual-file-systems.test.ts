/** Emulates SMB's mandatory locks and the two block sizes of virtiofs, by replacing functions of node:fs. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { BLOCK_BYTES } from "../file-system.ts";
import { uncached } from "../uncached.ts";
import { NodeFileSystem } from "./file-system.ts";
import { mayFit, spaceOf, spaceOfSync } from "./free-space.ts";

type Call = (...args: unknown[]) => unknown;

const skip = process.platform === "linux" && !spawnSync("flock", ["--version"]).error ? false : "needs Linux and flock";

function replace(t: TestContext, names: string[], call: (real: Call, args: unknown[], name: string) => unknown): void {
  const calls = fs as unknown as Record<string, Call>;
  for (const name of names) {
    const real = calls[name]!;
    t.mock.method(calls, name, (...args: unknown[]) => call(real, args, name));
  }
  syncBuiltinESMExports();
  t.after(() => {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  });
}

/** Returns the path of a file whose I/O fails while `share.isLocked`, except through a descriptor with a lock. */
function mandatoryLocks(t: TestContext): { path: string; isLocked: boolean } {
  const folder = fs.mkdtempSync(join(tmpdir(), "etcd-ts-smb-"));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  const share = { path: join(folder, "segment"), isLocked: true };
  const holdsLock = (fd: unknown): boolean =>
    fs.readFileSync(`/proc/self/fdinfo/${Number(fd)}`, "utf8").includes("FLOCK");
  const isShared = (fd: unknown): boolean =>
    fs.readlinkSync(`/proc/self/fd/${Number(fd)}`) === fs.realpathSync(share.path);
  replace(t, ["read", "readSync", "write", "writev", "writevSync", "close"], (real, args, name) => {
    const [fd] = args;
    if (!fs.existsSync(`/proc/self/fd/${Number(fd)}`) || !fs.existsSync(share.path) || !isShared(fd))
      return real(...args);
    if (name === "close" && holdsLock(fd)) share.isLocked = false;
    if (name === "close" || !share.isLocked || holdsLock(fd)) return real(...args);
    const error = Object.assign(new Error("EACCES"), { code: "EACCES" });
    if (name.endsWith("Sync")) throw error;
    return setImmediate(args.at(-1) as Call, error, 0);
  });
  return share;
}

test("a file with a mandatory lock is written durably, and read through other descriptors", { skip }, async (t) => {
  const { path } = mandatoryLocks(t);
  const fileSystem = new NodeFileSystem();
  const holder = await fileSystem.open(path, "create");
  assert.ok(await holder.lock());
  const block = new Uint8Array(BLOCK_BYTES).fill(7);
  await holder.writevDurable([block], 0);
  assert.equal(holder.writevDurableSync([block], BLOCK_BYTES), false);
  await holder.writevDurable([Uint8Array.of(1, 2)], 1);

  const other = await new NodeFileSystem().open(path, "write");
  assert.equal(await other.lock(), false);
  assert.equal(spawnSync("flock", ["-n", path, "true"]).status, 1);
  for (const reader of [uncached(holder), uncached(other)]) {
    const [first, second] = [new Uint8Array(4), new Uint8Array(4)];
    assert.deepEqual([await reader.read(first, 0), reader.readSync(second, 0)], [4, 4]);
    assert.deepEqual([...first, ...second], [7, 1, 2, 7, 7, 1, 2, 7]);
    await reader.close();
  }
  await assert.rejects(other.writev([block], 0), { code: "EACCES" });

  const [read] = await Promise.all([other.read(new Uint8Array(4), 0), holder.close()]);
  assert.equal(read, 4);
  await other.close();
});

test("a read fails under another process's mandatory lock", { skip }, async (t) => {
  const file = await new NodeFileSystem().open(mandatoryLocks(t).path, "create");
  await assert.rejects(file.read(new Uint8Array(1), 0), { code: "EACCES", operation: "read" });
  assert.throws(() => file.readSync(new Uint8Array(1), 0), { code: "EACCES" });
  await file.close();
});

test("free space is counted in frsize", { skip }, async (t) => {
  const unit = 512;
  const stat = {
    type: 0x65735546,
    bsize: 1 << 20,
    blocks: 9,
    bfree: 3,
    bavail: 2,
    frsize: unit,
  };
  replace(t, ["statfs", "statfsSync"], (_, [, done]) => (done === undefined ? stat : (done as Call)(null, stat)));
  const expected = { type: stat.type, totalBytes: 9 * unit, availableBytes: 2 * unit, unusedBytes: 3 * unit };
  assert.deepEqual([await spaceOf(tmpdir()), spaceOfSync(tmpdir())], [expected, expected]);
  assert.deepEqual([await mayFit(tmpdir(), 2 * unit), await mayFit(tmpdir(), 4 * unit)], [true, false]);
});
