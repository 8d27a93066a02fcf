import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { rawBytes } from "../../../base/text/raw-text.ts";
import { splitArguments } from "./argument-text.ts";

describe("splitArguments()", () => {
  it("resolves quotes and escapes and keeps raw bytes", () => {
    assert.deepEqual(splitArguments(`put "a \\"b\\"" 'c d' e`), ["put", 'a "b"', "c d", "e"]);
    const [raw] = splitArguments('"\\xff\\u00e9"')!;
    assert.deepEqual([...rawBytes(raw!)], [0xff, 0xc3, 0xa9]);
    assert.equal(splitArguments('put "\\q"'), undefined);
  });

  it("rejects escapes for surrogate code points", () => {
    for (const half of ["\\ud83d", "\\ud83d\\ude00", "\\udc80", "\\U0000dfff"])
      assert.equal(splitArguments(`put k "${half}"`), undefined);
  });
});
