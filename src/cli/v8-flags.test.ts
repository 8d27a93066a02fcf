import assert from "node:assert/strict";
import { test } from "node:test";
import { getHeapSpaceStatistics, getHeapStatistics } from "node:v8";
import { limitYoungGeneration } from "./v8-flags.ts";

function semiSpaceMiB(): number {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space")!;
  return Math.round((young.space_used_size + young.space_available_size) / 2 ** 20);
}

/** Allocates objects, keeping the last `survivors` alive. Returns the largest semi-space size observed. */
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

test("the semi-space stops growing at 16 MiB with a small heap, and grows further with a large heap", () => {
  const smallMiB = churn(50_000);
  assert.ok(smallMiB <= 16, `${smallMiB} MiB`);
  // Before Node 24, and on small machines, V8's own limit is 16 MiB.
  const allowsMore = Number.parseInt(process.versions.node, 10) >= 24 && getHeapStatistics().heap_size_limit > 4e9;
  const expectedMiB = allowsMore ? 32 : smallMiB;
  const largeMiB = churn(2_000_000);
  assert.ok(largeMiB >= expectedMiB, `${largeMiB} MiB`);
});
