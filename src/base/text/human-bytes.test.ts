import assert from "node:assert/strict";
import { test } from "node:test";
import { humanBytes } from "./human-bytes.ts";

test("humanBytes() rounds as Go's humanize does", () => {
  assert.deepEqual([0, 9, 999, 20_480, 2_147_483_648].map(humanBytes), ["0 B", "9 B", "999 B", "20 kB", "2.1 GB"]);
});
