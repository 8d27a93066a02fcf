import assert from "node:assert/strict";
import { test } from "node:test";
import { copySign } from "./copy-sign.ts";

test("copySign() judges by creation times, and by inode numbers only where there are none", () => {
  const signs = (recorded: string, ...others: string[]) => others.map((present) => copySign({ recorded, present }));
  assert.deepEqual(signs("1@5 2@6", "1@5 2@6", "3@5 4@6"), [undefined, undefined]);
  assert.deepEqual(signs("1@5 2@6", "1@7 2@6", "1@5 2@7", "3@0 4@0"), ["created", "created", "created"]);
  assert.deepEqual(signs("1@0 2@0", "1@0 2@0", "1@0 3@0"), [undefined, "renumbered"]);
});

test("copySign() takes the same inodes for the same files when a kernel begins or ceases to report creation times", () => {
  assert.equal(copySign({ recorded: "1@5 2@6", present: "1@0 2@0" }), undefined);
  assert.equal(copySign({ recorded: "1@0 2@0", present: "1@5 2@6" }), undefined);
});
