import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { concatBytes, utf8 } from "../bytes.ts";
import { rawText } from "../text/raw-text.ts";
import { goQuote, goQuoteBytes } from "./go-quote.ts";

test("goQuoteBytes() keeps valid UTF-8 readable and escapes invalid bytes, as Go does", () => {
  assert.equal(goQuoteBytes(Uint8Array.of(0x61, 0xff, 0xc3, 0xa9, 0x0a)), '"a\\xffé\\n"');
});

test("seven control characters have letter escapes, and quotes and backslashes are escaped", () => {
  const text = '\u0006\u0007\b\t\n\v\f\r\u000e"\\\u007f';
  const quoted = String.raw`"\x06\a\b\t\n\v\f\r\x0e\"\\\x7f"`;
  assert.deepEqual([goQuote(text), goQuoteBytes(utf8(text))], [quoted, quoted]);
});

test("goQuoteBytes() agrees with goQuote() of the decoded text", async () => {
  const characters = fc.oneof(fc.string({ unit: "binary" }), fc.constant("\ufeff")).map(utf8);
  const mixed = fc.array(fc.oneof(characters, fc.uint8Array())).map(concatBytes);
  await fc.assert(fc.property(mixed, (bytes) => assert.equal(goQuoteBytes(bytes), goQuote(rawText(bytes)))));
});

test("the one-byte fast path of goQuote() agrees with the general path", () => {
  const all = String.fromCharCode(...Array.from({ length: 512 }, (_, at) => at % 256));
  assert.equal(goQuote(all), goQuote(`${all}λ`).replace("λ", ""));
});
