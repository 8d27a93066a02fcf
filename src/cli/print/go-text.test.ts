import assert from "node:assert/strict";
import { test } from "node:test";
import { hexEscapes } from "./go-text.ts";

test("bytes are printed as in Go", () => {
  assert.equal(hexEscapes(Uint8Array.of(1, 255)), "\\x01\\xff");
  assert.equal(hexEscapes(new Uint8Array(0)), "");
});
