import assert from "node:assert/strict";
import { test } from "node:test";
import { parentOf } from "./parent-path.ts";

test("only a slash separates the names of a path", () => {
  assert.deepEqual(["C:\\a", "/a\\b", "/", "a/b\\c"].map(parentOf), [".", "/", "/", "a"]);
});
