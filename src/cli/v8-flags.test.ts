import assert from "node:assert/strict";
import { test } from "node:test";
import { getHeapSpaceStatistics } from "node:v8";
import { limitYoungGeneration } from "./v8-flags.ts";

function semiSpaceMiB(): number {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space")!;
  return Math.round((young.space_used_size + young.space_available_size) / 2 ** 20);
}

/** Allocates objects of which the last `survivors` are alive. Returns the largest size of a semi-space. */
function churn(survivors: number): number {
  const alive: object[] = [];
  let largestMiB = 0;
  for (let i = 0; i < 4_000_000; i++) {
    alive[i % survivors] = { i, text: `value ${i}` };
    if (i % 10_000 !== 0) continue;
    limitYoungGeneration();
    largestMiB = Math.max(largestMiB, semiSpaceMiB());
  }
  return largestMiB;
}

test("the young generation stays small with a small heap, and grows with a large one", () => {
  // Loading this test may have grown it already.
  const allowedMiB = Math.max(4, semiSpaceMiB());
  const smallMiB = churn(10_000);
  assert.ok(smallMiB <= allowedMiB, `${smallMiB} MiB`);
  const largeMiB = churn(2_000_000);
  assert.ok(largeMiB >= 16, `${largeMiB} MiB`);
});
