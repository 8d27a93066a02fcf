import assert from "node:assert/strict";
import { test } from "node:test";
import { isAllZero } from "./zeros.ts";

test("isAllZero() finds a single nonzero byte at any position", () => {
  for (const length of [0, 1, 2, 3, 9, 4096]) {
    const bytes = new Uint8Array(length + 3).subarray(3);
    assert.ok(isAllZero(bytes));
    for (let i = 0; i < length; i++) {
      bytes[i] = 1;
      assert.ok(!isAllZero(bytes), `byte ${i} of ${length}`);
      bytes[i] = 0;
    }
    if (length > 0) assert.ok(!isAllZero(bytes.slice().fill(7)));
  }
});
