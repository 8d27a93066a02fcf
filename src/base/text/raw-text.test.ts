import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { hasRawBytes, rawBytes, rawText } from "./raw-text.ts";

test("rawText() keeps UTF-8 readable, and rawBytes() restores any bytes", async () => {
  assert.equal(rawText(Uint8Array.of(0x61, 0xc3, 0xa9, 0xff, 0xe2, 0x82)), "a\u00e9\udcff\udce2\udc82");
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (bytes) => assert.deepEqual(rawBytes(rawText(bytes)), bytes)),
  );
});

test("hasRawBytes() does not mistake the second half of a surrogate pair for a raw byte", () => {
  assert.equal(hasRawBytes("\u{1f4a1}\u{20080}"), false);
  assert.equal(hasRawBytes("\u{1f4a1}\udca1"), true);
});
