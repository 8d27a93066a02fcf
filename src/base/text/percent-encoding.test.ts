import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { latin1Bytes, utf8Text } from "../bytes.ts";
import { percentDecoded, percentEncoder } from "./percent-encoding.ts";

test("percentEncoder() produces the same output as the platform's encoder", async () => {
  const encode = percentEncoder(/[-\w.!~*'()]/);
  await fc.assert(
    fc.property(fc.string({ unit: "binary" }), (text) => assert.equal(encode(text), encodeURIComponent(text))),
  );
});

test("percentDecoded() agrees with a naive implementation, even on malformed escapes", async () => {
  const twin = (value: string): string =>
    utf8Text(latin1Bytes(value.replace(/%([0-9a-f]{2})/gi, (_, hex) => String.fromCharCode(Number.parseInt(hex, 16)))));
  const values = fc.string({ unit: fc.constantFrom(..."%%%%/09:@AFG`afg25\xc3\xa9".split("")) });
  await fc.assert(
    fc.property(values, (value) => assert.equal(percentDecoded(value), twin(value))),
    { numRuns: 1000 },
  );
});
