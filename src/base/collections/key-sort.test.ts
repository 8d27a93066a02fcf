import assert from "node:assert/strict";
import test from "node:test";
import fc from "../../../test/support/fast-check.ts";
import { wholeJob } from "../../../test/support/whole-job.ts";
import { sortKeys } from "./key-sort.ts";

function assertSorts(keys: readonly string[], perSlice: number): void {
  const positions = wholeJob(sortKeys(keys.length, (at) => keys[at]!, perSlice));
  assert.deepEqual(
    Array.from(positions, (at) => keys[at]),
    keys.toSorted(),
  );
}

const pods = (count: number): string[] =>
  Array.from(
    { length: count },
    (_, i) => `/registry/pods/ns-${i % 7}/${(Math.imul(i, 0x9e3779b1) >>> 0).toString(16)}`,
  );

test("keys are sorted wherever they differ or end, also in the lowest and highest byte", () => {
  const byte = fc.constantFrom("\0", "\x01", "a", "\xfe", "\xff");
  // Codes reach 186 bytes.
  const shared = fc.oneof(fc.nat(13), fc.integer({ min: 172, max: 200 }));
  const key = fc.tuple(byte, shared, fc.array(byte, { maxLength: 7 })).map(([b, n, end]) => b.repeat(n) + end.join(""));
  const keys = fc.uniqueArray(key, { maxLength: 300, size: "max" });
  fc.assert(fc.property(keys, fc.integer({ min: 1, max: 50 }), assertSorts), { numRuns: 300 });
});

test("any number of keys is sorted, however they come", () => {
  for (const count of [0, 1, 2, 3, 1023, 1024, 1025, 2048, 2049, 3072, 4097, 9000]) {
    const keys = pods(count);
    for (const given of [keys, keys.toSorted(), keys.toSorted().reverse()]) assertSorts(given, 100);
  }
});

test("a key is fetched a few times, not for each comparison, and a slice fetches few", () => {
  const keys = pods(50_000);
  const slices = [0];
  const keyAt = (at: number): string => {
    slices[slices.length - 1]!++;
    return keys[at]!;
  };
  wholeJob(sortKeys(keys.length, keyAt, 2000), () => slices.push(0));
  assert.ok(slices.reduce((a, b) => a + b) < 7 * keys.length);
  assert.ok(Math.max(...slices) < 3100);
});

test("long keys make short slices", () => {
  const keys = pods(100).map((key) => key.padStart(100_000));
  let slices = 0;
  wholeJob(
    sortKeys(keys.length, (at) => keys[at]!, 2000),
    () => slices++,
  );
  assert.ok(slices > 100, String(slices));
});

test("a long run that wins as a whole is moved in slices too", () => {
  const keys = Array.from({ length: 2 ** 17 }, (_, i) => String(i).padStart(6, "0"));
  let slices = 0;
  wholeJob(
    sortKeys(keys.length, (at) => keys[at]!, 64),
    () => slices++,
  );
  // 17 passes, and 1024 moves in a slice.
  assert.ok(slices >= 17 * 128 - 1, String(slices));
});
