import assert from "node:assert/strict";
import { chownSync, mkdirSync, statSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.ts";
import { DirectoryStore } from "./directory-store.ts";

const skip = process.geteuid?.() !== 0 && "needs root";

test("root gives new files in a member's backup history to that history's owner, and no other files", {
  skip,
}, async (t) => {
  const root = scratchFolder(t);
  for (const folder of ["format-1/old", "outside"]) mkdirSync(join(root, folder), { recursive: true });
  for (const folder of [".", "format-1", "format-1/old"]) chownSync(join(root, folder), 1000, 1000);
  symlinkSync(join(root, "outside"), join(root, "format-1/old/link"));
  const store = new DirectoryStore(root);
  for (const key of ["old/lineage/a", "new/lineage/a", "old/link/a"])
    await store.put(`format-1/${key}`, Uint8Array.of(1));
  const owners = (...paths: string[]) => paths.map((path) => statSync(join(root, path)).uid);
  assert.deepEqual(owners("format-1/old/lineage", "format-1/old/lineage/a"), [1000, 1000]);
  assert.deepEqual(owners("format-1/new", "format-1/new/lineage/a", "outside", "outside/a"), [0, 0, 0, 0]);
});
