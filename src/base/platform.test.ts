import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "./bytes.ts";
import { sha1Id } from "./platform.ts";

test("sha1Id is the first eight bytes, big-endian", () => {
  // FIPS 180-4 example: SHA-1("abc") = a9993e364706816a...
  assert.equal(sha1Id(utf8("abc")), 0xa9993e364706816an);
});
