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

  it("rejects a quote that is not closed, or that is closed within a word", () => {
    for (const line of [
      'put k "a',
      "put k 'a b",
      'put k a "',
      'del "a"b',
      "del 'a''b'",
      'put k "{"a":1}"',
      'put k "a\\"',
    ])
      assert.equal(splitArguments(line), undefined, line);
    assert.deepEqual(splitArguments(`put\tit's {"a":1} ""\r`), ["put", "it's", '{"a":1}', ""]);
  });

  it("rejects escapes for surrogate code points", () => {
    for (const half of ["\\ud83d", "\\ud83d\\ude00", "\\udc80", "\\U0000dfff"])
      assert.equal(splitArguments(`put k "${half}"`), undefined);
  });
});
