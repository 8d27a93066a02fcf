import assert from "node:assert/strict";
import { existsSync, mkdirSync, readdirSync, renameSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { type TestContext, test } from "node:test";
import { scratchFolder } from "../../../../test/support/scratch-folder.ts";
import { PinnedDirectories } from "./pinned-directories.ts";

function pinned(t: TestContext, pins: PinnedDirectories) {
  const folder = scratchFolder(t);
  mkdirSync(`${folder}/member`);
  const unpin = pins.pin([folder, `${folder}/member/`, `${folder}/absent`]);
  t.after(unpin);
  return {
    folder,
    unpin,
    replace(): void {
      renameSync(`${folder}/member`, `${folder}/member.bak`);
      mkdirSync(`${folder}/member`);
    },
    /** Calls `meanwhile` after the path was chosen. */
    write: (name: string, meanwhile?: () => void): Promise<void> =>
      pins.via("open", `${folder}//${name}`, (target) => {
        meanwhile?.();
        return writeFile(target, "");
      }),
  };
}

const skip = !existsSync("/proc/self/fd") && "this system has no /proc";

test("an operation reaches the pinned directory, even if that is replaced or released meanwhile", {
  skip,
}, async (t) => {
  const { folder, unpin, replace, write } = pinned(t, new PinnedDirectories());
  await write("member/first", replace);
  await write("member.bak/second");
  await write("member/third", unpin);
  await write("member/unpinned");
  assert.deepEqual(readdirSync(`${folder}/member.bak`).sort(), ["first", "second", "third"]);
  assert.deepEqual(readdirSync(`${folder}/member`), ["unpinned"]);
});

test("without /proc, an operation fails while another directory is at the path", async (t) => {
  const { folder, replace, write } = pinned(t, new PinnedDirectories(`${scratchFolder(t)}/absent`));
  await write("member/first");
  replace();
  await assert.rejects(write("member/second"), /member\/second: no such file or directory/);
  assert.deepEqual([readdirSync(`${folder}/member.bak`), readdirSync(`${folder}/member`)], [["first"], []]);
});
