import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import fs, { mkdirSync, writeFileSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { smallFileSystem } from "../../../test/support/small-file-system.ts";
import { NodeFileSystem } from "./file-system.ts";

test("without flock(1), files whose inode numbers differ only in the last of 64 bits have separate locks", async (t) => {
  const [below, above] = [smallFileSystem(1), smallFileSystem(1)];
  t.after(() => {
    for (const disk of [above, below]) if (typeof disk !== "string") disk.remove();
  });
  if (typeof below === "string" || typeof above === "string") return t.skip("no tmpfs can be mounted here");
  const names = ["0.wal", "1.wal"];
  for (const name of names) writeFileSync(join(below.path, name), "");
  for (const name of ["upper", "work", "both"]) mkdirSync(join(above.path, name));
  // With xino, overlayfs encodes the layer in the highest bits of an inode number.
  const options = `xino=on,lowerdir=${below.path},upperdir=upper,workdir=work`;
  const { status } = spawnSync("mount", ["-t", "overlay", "-o", options, "overlay", "both"], { cwd: above.path });
  if (status !== 0) return t.skip("no overlay can be mounted here");
  const fileSystem = new NodeFileSystem({ flockProgram: null });
  const files = await Promise.all(names.map((name) => fileSystem.open(join(above.path, "both", name), "write")));
  const locks = await Promise.all(files.map((file) => file.lock()));
  for (const file of files) await file.close();
  assert.deepEqual(locks, [true, true]);
});

test("without flock(1), a file and its lock socket are closed even if the lock file cannot be removed", async (t) => {
  const folder = fs.mkdtempSync(join(tmpdir(), "etcd-ts-lock-"));
  t.after(() => fs.rmSync(folder, { recursive: true }));
  const fileSystem = new NodeFileSystem({ flockProgram: null });
  const file = await fileSystem.open(join(folder, "db"), "write");
  assert.ok(await file.lock());
  const closes = t.mock.method(fs, "close");
  t.mock.method(fs.promises, "unlink", () => Promise.reject(Object.assign(new Error("EROFS"), { code: "EROFS" })));
  syncBuiltinESMExports();
  try {
    await assert.rejects(file.close(), { code: "EROFS" });
  } finally {
    t.mock.restoreAll();
    syncBuiltinESMExports();
  }
  assert.equal(closes.mock.callCount(), 1);
  assert.deepEqual(
    fs.readdirSync(folder).filter((name) => name.endsWith(".s")),
    [],
  );
});
