/** Tests the file lock of OfflineBolt, on real files. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.ts";
import { smallFileSystem } from "../../../../test/support/small-file-system.ts";
import type { File, FileSystem } from "../../../base/io/file-system.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { NodeFileSystem } from "../../../base/io/node/file-system.ts";
import { BoltFile } from "./bolt-file.ts";
import { BoltLockedError } from "./errors.ts";
import { OfflineBolt } from "./offline.ts";

const clock = new NodeClock();

async function emptyDatabase(fileSystem: FileSystem, path: string): Promise<File> {
  const file = await fileSystem.open(path, "create");
  await BoltFile.create(file, 4096, [], false);
  return file;
}

test("offline readers take a shared lock, the only kind that NFS grants on a read-only file, and exclude a writer", async (t) => {
  const folder = scratchFolder(t);
  const options = { fileSystem: new NodeFileSystem(), clock, path: join(folder, "db") };
  const writer = await emptyDatabase(options.fileSystem, options.path);
  const readers = [await OfflineBolt.open(options), await OfflineBolt.open(options)];
  assert.equal(await writer.lock(), false);
  for (const reader of readers) await reader.close();
  assert.equal(await writer.lock(), true);
  await assert.rejects(OfflineBolt.open(options), BoltLockedError);
  await writer.close();
});

test("a file on a read-only mount can be read unless a writer has locked it", async (t) => {
  const disk = smallFileSystem(1);
  if (typeof disk === "string") return t.skip(disk);
  t.after(disk.remove);
  for (const name of ["data", "view"]) mkdirSync(join(disk.path, name));
  const { status } = spawnSync("mount", ["-o", "bind,ro", "data", "view"], { cwd: disk.path });
  assert.equal(status, 0);
  const options = { fileSystem: new NodeFileSystem(), clock, path: join(disk.path, "view/db") };
  const writer = await emptyDatabase(options.fileSystem, join(disk.path, "data/db"));
  await (await OfflineBolt.open(options)).close();
  assert.equal(await writer.lock(), true);
  await assert.rejects(OfflineBolt.open(options), BoltLockedError);
  await writer.close();
});
