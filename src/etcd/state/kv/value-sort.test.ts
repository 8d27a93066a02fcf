import assert from "node:assert/strict";
import test from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { ValueSort } from "./value-sort.ts";

const SLICE = { keys: 100, bytes: 256 * 1024, entries: 500 };

/**
 * Sorts the values and checks the order against a plain array sort. Each value's view is overwritten after its step.
 */
function checkedSort(values: readonly Buffer[], sign: 1 | -1 = 1, wanted = values.length) {
  const costs = { reads: 0, heldBytes: 0, slicesWithoutReads: 0 };
  const lent: Buffer[] = [];
  const valueAt = (at: number): Uint8Array => lent[lent.push(Buffer.from(values[at]!)) - 1]!;
  const sort = new ValueSort({ count: values.length, wanted, sign, valueAt }, SLICE);
  let step = sort.steps.next();
  for (; !step.done; step = sort.steps.next()) {
    assert.ok(lent.length <= 1);
    if (lent.pop()?.fill(7) !== undefined) costs.reads++;
    else if (step.value >= 1) costs.slicesWithoutReads++;
    costs.heldBytes = Math.max(costs.heldBytes, sort.heldBytes);
  }
  const expected = [...values.keys()].sort((a, b) => sign * Buffer.compare(values[a]!, values[b]!));
  assert.deepEqual([...step.value.subarray(0, wanted)], expected.slice(0, wanted));
  return costs;
}

const valuesOf = (count: number, textOf: (i: number) => string): Buffer[] =>
  Array.from({ length: count }, (_, i) => Buffer.from(textOf(i)));

test("values are sorted correctly wherever they differ or end, and equal values keep their order", async () => {
  // Lengths around the sizes of the first two sort windows.
  const length = fc.constantFrom(1, 15, 16, 17, 63, 64, 65, 1024);
  const run = fc.tuple(length, fc.constantFrom(0, 1, 255)).map(([bytes, byte]) => Buffer.alloc(bytes, byte));
  const value = fc.array(run, { maxLength: 4 }).map((runs) => Buffer.concat(runs));
  const values = fc.array(value, { minLength: 2, maxLength: 200, size: "max" });
  const sorts = fc.property(values, fc.constantFrom(1, -1), fc.nat(), (all, sign, some) => {
    for (const wanted of [1, 1 + (some % all.length), all.length]) checkedSort(all, sign, wanted);
  });
  await fc.assert(sorts, { numRuns: 300 });
});

test("values that are equal, or differ only at their end, are read once and not kept in memory", () => {
  for (const endOf of [() => "", (i: number) => (i * 7919) % 1000]) {
    const { reads, heldBytes } = checkedSort(valuesOf(1000, (i) => "x".repeat(5000) + endOf(i)));
    assert.equal(reads, 1000);
    assert.ok(heldBytes >= 42_000 && heldBytes < 43_000, `${heldBytes}`);
  }
});

test("tied values are read again only if they fall within the limit", () => {
  const values = valuesOf(1000, (i) => `${i % 10}${"x".repeat(100)}${i}`);
  // The first round already puts the first hundred values in their final order.
  assert.deepEqual(
    [100, 101, 200, 1000].map((wanted) => checkedSort(values, 1, wanted).reads),
    [1000, 1100, 1100, 1900],
  );
});

test("values crafted so that each pivot resolves only itself still take few rounds", () => {
  // Values get shorter towards the middle, where the pivot is taken from.
  const values = valuesOf(1000, (i) => "x".repeat(10 * Math.abs(4 * i - 1999)));
  const { reads, heldBytes } = checkedSort(values);
  assert.ok(reads > 3000 && reads < 8000, `${reads}`);
  assert.ok(heldBytes < 9e6, `${heldBytes}`);
});

test("the records of many values are compared in many slices", () => {
  const { slicesWithoutReads } = checkedSort(valuesOf(50_000, (i) => String((i * 7919) % 50_000)));
  assert.ok(slicesWithoutReads > 150, `${slicesWithoutReads}`);
});
