import assert from "node:assert/strict";
import * as fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { NodeFileSystem } from "./file-system.ts";
import { RotatingSink } from "./rotating-sink.ts";
import { keepOwnerOf } from "./service-owner.ts";

const skip = (process.platform !== "linux" || process.geteuid?.() !== 0) && "needs root on Linux";
const SERVICE = 1000;
const fileSystem = new NodeFileSystem();

/**
 * Creates a root-owned directory with the given subdirectories and owners. Returns a function that maps a name to
 * its path in that directory.
 */
function layout(t: TestContext, owners: Record<string, number>): (name: string) => string {
  const root = fs.mkdtempSync(join(tmpdir(), "etcd-ts-owner-"));
  t.after(() => fs.rmSync(root, { recursive: true }));
  for (const [name, uid] of Object.entries(owners)) {
    fs.mkdirSync(join(root, name), { mode: 0o700 });
    fs.chownSync(join(root, name), uid, uid);
  }
  keepOwnerOf(join(root, "data"));
  return (name) => join(root, name);
}

async function ownerAfterOpen(path: string, mode: "write" | "create" | "truncate" = "write"): Promise<number> {
  await (await fileSystem.open(path, mode)).close();
  return fs.statSync(path).uid;
}

test("files that root creates are owned by the member's user", { skip }, async (t) => {
  const at = layout(t, { data: SERVICE, wal: SERVICE });
  await fileSystem.makeDirectory(at("data/member/snap"));
  for (const name of ["data/member", "data/member/snap"]) assert.equal(fs.statSync(at(name)).gid, SERVICE);
  for (const mode of ["write", "create", "truncate"] as const)
    assert.equal(await ownerAfterOpen(at(`wal/${mode}`), mode), SERVICE);
  await assert.rejects(fileSystem.open(at("wal/create"), "create"), { code: "EEXIST" });
});

test("files in a root-owned volume that the member's group can write to are also owned by the member's user", {
  skip,
}, async (t) => {
  const at = layout(t, { data: 0, "data/member": SERVICE });
  assert.equal(await ownerAfterOpen(at("data/before")), 0);
  fs.chownSync(at("data"), 0, SERVICE);
  fs.chmodSync(at("data"), 0o770);
  assert.equal(await ownerAfterOpen(at("data/marker")), SERVICE);
});

test("a root-owned member directory stays root-owned, regardless of who owns its parents", { skip }, async (t) => {
  assert.equal(await ownerAfterOpen(layout(t, { data: SERVICE, "data/member": 0 })("data/marker")), 0);
  const at = layout(t, {});
  fs.chownSync(at("."), SERVICE, SERVICE);
  await fileSystem.makeDirectory(at("data"));
  assert.equal(fs.statSync(at("data")).uid, 0);
});

test("a planted link cannot make root chown one of its own files", { skip }, async (t) => {
  const at = layout(t, { data: SERVICE, private: 0 });
  fs.writeFileSync(at("private/file"), "");
  fs.symlinkSync(at("private"), at("data/folder"));
  fs.symlinkSync(at("private/file"), at("data/file"));
  fs.symlinkSync(at("private/absent"), at("data/dangling"));
  fs.linkSync(at("private/file"), at("data/hard"));
  for (const name of ["folder/new", "file", "dangling", "hard"])
    assert.equal(await ownerAfterOpen(at(`data/${name}`)), 0);
  for (const name of ["data/folder", "data/folder/below"]) {
    await fileSystem.makeDirectory(at(name));
    assert.equal(fs.statSync(at(name)).uid, 0);
  }
});

test("rotated and compressed logs keep the log file's owner", { skip }, async (t) => {
  const at = layout(t, { logs: 0 });
  fs.writeFileSync(at("logs/etcd.log"), "old\n");
  fs.chownSync(at("logs/etcd.log"), SERVICE, SERVICE);
  const config = { maxSizeMegabytes: 6 / 2 ** 20, maxAgeDays: 0, maxBackups: 0, localTime: false, compress: true };
  const sink = new RotatingSink(at("logs/etcd.log"), config, () => 0);
  sink.write("new\n");
  await sink.close();
  const owners = fs.readdirSync(at("logs")).map((name) => [name, fs.statSync(at(`logs/${name}`)).uid]);
  assert.deepEqual(Object.fromEntries(owners), { "etcd-1970-01-01T00-00-00.000.log.gz": SERVICE, "etcd.log": SERVICE });
});
