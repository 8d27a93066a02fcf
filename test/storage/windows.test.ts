/** Emulates Windows on this system's real files, by injecting its path separators, permission bits and errors. */
import assert from "node:assert/strict";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join, win32 } from "node:path";
import { type TestContext, test } from "node:test";
import { baseNameOf, parentOf } from "../../src/base/text/parent-path.ts";
import { EtcdClient } from "../../src/client/index.ts";
import { DISPLACED_SUFFIX } from "../../src/io/file-system.ts";
import { joinPath } from "../../src/io/join-path.ts";
import { NodeFileSystem } from "../../src/io/node/file-system.ts";
import { startEtcd } from "../../src/server/index.ts";

type Call = (...args: unknown[]) => unknown;

const errno = (code: string): Error => Object.assign(new Error(code), { code });

function setPlatform(t: TestContext, value: string): void {
  const { platform } = process;
  Object.defineProperty(process, "platform", { value });
  t.after(() => Object.defineProperty(process, "platform", { value: platform }));
}

/** Returns a temporary folder, and the faults, which a test may change. */
function emulateWindows(t: TestContext) {
  const folder = fs.mkdtempSync(join(tmpdir(), "etcd-ts-windows-"));
  const faults = { directorySync: "EPERM", isCopyBusy: false };
  const refusalOf = (name: string, [first, second]: unknown[]): string | undefined => {
    if (name === "fsync") return fs.fstatSync(first as number).isDirectory() ? faults.directorySync : undefined;
    if (!name.startsWith("rename") || !String(second).endsWith("/db")) return undefined;
    return fs.existsSync(String(second)) || (faults.isCopyBusy && String(first).includes("db.tmp"))
      ? "EPERM"
      : undefined;
  };
  for (const name of "open stat statfs statSync mkdir readdir rename renameSync unlink unlinkSync fsync".split(" ")) {
    const calls = fs as unknown as Record<string, Call>;
    const real = calls[name]!;
    t.mock.method(calls, name, (...given: unknown[]) => {
      const args = given.map((arg) => (typeof arg === "string" ? arg.replaceAll("\\", "/") : arg));
      const refusal = refusalOf(name, args);
      if (refusal === undefined) return real(...args);
      if (name.endsWith("Sync")) throw errno(refusal);
      return setImmediate(args.at(-1) as Call, errno(refusal));
    });
  }
  syncBuiltinESMExports();
  setPlatform(t, "win32");
  // No flock and no sh.
  const { PATH } = process.env;
  process.env.PATH = folder;
  t.after(() => {
    process.env.PATH = PATH;
    t.mock.restoreAll();
    syncBuiltinESMExports();
    fs.rmSync(folder, { recursive: true });
  });
  return { folder, faults };
}

async function withMember(dataDir: string, use: (client: EtcdClient) => Promise<void>): Promise<void> {
  await using etcd = await startEtcd({ dataDir });
  await using client = new EtcdClient({ endpoints: [etcd.clientUrl] });
  await use(client);
}

test("on Windows, paths are split as node:path splits them there", (t) => {
  setPlatform(t, "win32");
  for (const root of ["", "\\", "C:", "C:\\", "c:/", "\\\\host\\share\\"]) {
    assert.equal(parentOf(root), root || ".");
    for (const path of ["a", "a\\b", "a\\b/db", "a/b\\db"].map((rest) => root + rest))
      assert.deepEqual([parentOf(path), baseNameOf(path)], [win32.dirname(path), win32.basename(path)], path);
  }
  for (const root of ["\\\\?\\C:\\", "\\\\?\\UNC\\host\\share\\"]) assert.equal(parentOf(`${root}a`), root);
  assert.equal(joinPath("//host/share/a\\b", "..", "member"), "\\\\host\\share\\a\\member");
});

test("outside Windows, a backslash is part of a name", (t) => {
  setPlatform(t, "linux");
  assert.deepEqual(["C:\\a", "/a\\b", "/", "a/b\\c"].map(parentOf), [".", "/", "/", "a"]);
});

test("a member starts, defragments and restarts under the rules of Windows", async (t) => {
  const { folder, faults } = emulateWindows(t);
  const dataDir = `${folder}\\new\\data`;
  const database = join(folder, "new/data/member/snap/db");
  await withMember(dataDir, async (client) => {
    await client.put("a", "1");
    await client.maintenance.defragment();
    // As when a virus scanner holds the new file.
    faults.isCopyBusy = true;
    await assert.rejects(client.maintenance.defragment(), /not permitted/);
    await client.put("b", "2");
  });
  assert.equal(fs.existsSync(database + DISPLACED_SUFFIX), false);
  // As after a crash between the two renames.
  const { ino } = fs.statSync(database);
  fs.renameSync(database, database + DISPLACED_SUFFIX);
  await withMember(dataDir, async (client) => assert.equal((await client.put("c", "3")).header.revision, 4));
  assert.equal(fs.statSync(database).ino, ino);
});

test("an I/O error of a directory sync is still reported, and Windows has no permission bits", async (t) => {
  const { folder, faults } = emulateWindows(t);
  faults.directorySync = "EIO";
  await assert.rejects(new NodeFileSystem().syncDirectory(folder), { code: "EIO" });
  assert.equal((await new NodeFileSystem().stat(folder))!.permissions, undefined);
});
