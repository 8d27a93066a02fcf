import assert from "node:assert/strict";
import test from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { SlicedSort } from "./sliced-sort.ts";

test("SlicedSort produces the same order as a stable sort", async () => {
  const numbers = fc.array(fc.nat({ max: 50 }), { maxLength: 6000 });
  await fc.assert(
    fc.property(numbers, fc.integer({ min: 1, max: 3000 }), (values, moves) => {
      const sort = new SlicedSort(values.length, (a, b) => values[a]! - values[b]!);
      for (let i = 0; !sort.step(moves); i++) assert.ok(i < 200_000);
      const expected = values.map((_, i) => i).sort((a, b) => values[a]! - values[b]!);
      assert.deepEqual(Array.from(sort.order), expected);
    }),
    { numRuns: 60 },
  );
});

test("a step of SlicedSort does not greatly exceed its budget of comparisons", () => {
  const values = Array.from({ length: 20_000 }, (_, i) => (i * 7919) % 20_000);
  let comparisons = 0;
  const sort = new SlicedSort(values.length, (a, b) => {
    comparisons++;
    return values[a]! - values[b]!;
  });
  for (let isDone = false; !isDone; comparisons = 0) {
    isDone = sort.step(1000);
    assert.ok(comparisons < 1500, `${comparisons} comparisons`);
  }
  assert.deepEqual(
    Array.from(sort.order, (i) => values[i]),
    Array.from({ length: 20_000 }, (_, i) => i),
  );
});
