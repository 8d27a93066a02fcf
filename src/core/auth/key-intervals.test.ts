import assert from "node:assert/strict";
import test from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { KeyIntervals } from "./key-intervals.ts";

test("key intervals contain what one of them contains", () => {
  const name = fc.string({ unit: fc.constantFrom("a", "b", "c", "\0"), maxLength: 3 });
  const range = fc.tuple(
    name.map((text) => `a${text}`),
    fc.oneof(fc.constant(""), name),
  );
  fc.assert(
    fc.property(fc.array(range, { maxLength: 12 }), fc.array(name), (ranges, names) => {
      const intervals = new KeyIntervals();
      for (const [begin, end] of ranges) intervals.add(begin, end || undefined);
      for (const probe of names) {
        const contained = ranges.some(([begin, end]) => (end === "" ? probe === begin : begin <= probe && probe < end));
        assert.equal(intervals.covers(probe), contained);
      }
    }),
    { numRuns: 1000 },
  );
});
