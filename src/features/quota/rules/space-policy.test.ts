import assert from "node:assert/strict";
import { test } from "node:test";
import { type DefragmentationContext, defragmentationNeed, threatensReserve } from "./space-policy.ts";

const MIB = 2 ** 20;

/**
 * Each case has the file size and the size in use (in MiB, with a quota of 1000), the context, and the expected
 * stagger.
 */
const CASES: readonly [number, number, Partial<DefragmentationContext>, number | undefined][] = [
  [99, 1, {}, undefined],
  [100, 55, {}, 36_000],
  [100, 56, {}, undefined],
  [100, 1, { isHealthy: false }, undefined],
  [800, 720, { isHealthy: false }, 10_000],
  [800, 721, {}, undefined],
  [950, 890, { isAlarmed: true }, 0],
  [1000, 990, { isAlarmed: true }, undefined],
  [1000, 990, { isAlarmed: true, isCompactedSinceLastRun: true }, 0],
  [10, 1, { isAlarmed: true }, undefined],
];

test("defragmentation is due at the documented thresholds", () => {
  for (const [size, inUse, context, staggerMs] of CASES) {
    const usage = { sizeBytes: size * MIB, inUseBytes: inUse * MIB, quotaBytes: 1000 * MIB };
    const need = defragmentationNeed(usage, {
      isAlarmed: false,
      isCompactedSinceLastRun: false,
      isHealthy: true,
      ...context,
    });
    assert.equal(need?.staggerMs, staggerMs, JSON.stringify([size, inUse, context]));
  }
});

test("threatensReserve() is true in the last quarter of the reserve, once the file has grown by a quarter of the reserve", () => {
  const threatens = (sizeBytes: number, smallestBytes: number, reserveBytes = 200): boolean =>
    threatensReserve({ sizeBytes, smallestBytes }, { quotaBytes: 1000, reserveBytes });
  assert.deepEqual([threatens(1149, 0), threatens(1150, 0)], [false, true]);
  assert.deepEqual([threatens(1300, 1251), threatens(1300, 1250)], [false, true]);
  assert.equal(threatens(1300, 1300, 0), false);
});

test("during a restriction, a small defragmentation is due if it takes the file below the quota", () => {
  const isDue = (sizeBytes: number, packedBytes: number): boolean =>
    defragmentationNeed(
      {
        sizeBytes,
        inUseBytes: packedBytes,
        quotaBytes: 1000,
        restriction: { packedBytes, reserveBytes: 250 },
      },
      { isAlarmed: false, isCompactedSinceLastRun: true, isHealthy: true },
    ) !== undefined;
  assert.equal(isDue(1020, 960), true);
  assert.deepEqual([isDue(1060, 1010), isDue(1002, 998)], [false, false]);
});
