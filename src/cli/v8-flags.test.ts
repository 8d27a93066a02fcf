import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";
import { getHeapSpaceStatistics, getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext, runInThisContext } from "node:vm";
import { collectGarbage } from "../../test/support/garbage.ts";
import { SpareMemory } from "../base/memory/spare-memory.ts";
import { keepWeakPools, limitYoungGeneration, pauseOptimizer } from "./v8-flags.ts";

const FEW = 50_000;

function semiSpaceMiB(): number {
  const young = getHeapSpaceStatistics().find((space) => space.space_name === "new_space")!;
  return Math.round((young.space_used_size + young.space_available_size) / 2 ** 20);
}

/** Allocates objects, keeping the last `survivors` alive. Returns the largest semi-space size observed. */
function churn(survivors: number, scavengesPerSecond = 100): number {
  const alive: object[] = [];
  let largestMiB = 0;
  for (let i = 0; i < 4_000_000; i++) {
    alive[i % survivors] = { i, text: `value ${i}` };
    if (i % 10_000 !== 0) continue;
    // The limit follows the heap with its garbage. A few survivors must not look like a large heap.
    if (survivors <= FEW && getHeapStatistics().used_heap_size > 40 * 2 ** 20) collectGarbage();
    limitYoungGeneration(scavengesPerSecond);
    largestMiB = Math.max(largestMiB, semiSpaceMiB());
  }
  return largestMiB;
}

test("the semi-space stops growing at 4 MiB under a light load, at 16 MiB with a small heap, and later with a large one", () => {
  churn(FEW, 1);
  assert.ok(semiSpaceMiB() < 8, `${semiSpaceMiB()} MiB`);
  const smallMiB = churn(FEW);
  assert.ok(smallMiB <= 16, `${smallMiB} MiB`);
  // On small machines, V8's own limit is 16 MiB.
  const allowsMore = getHeapStatistics().heap_size_limit > 4e9;
  const expectedMiB = allowsMore ? 32 : smallMiB;
  const largeMiB = churn(2_000_000);
  assert.ok(largeMiB >= expectedMiB, `${largeMiB} MiB`);
});

test("a pool of spare buffers outlives a scavenge, but not a full collection", async () => {
  setFlagsFromString("--expose-gc");
  const gc = runInNewContext("gc");
  keepWeakPools();
  const pool = new SpareMemory();
  const buffer = pool.take(100);
  for (const type of ["minor", "major"]) {
    pool.giveBack(buffer);
    await setImmediate();
    gc({ type });
    assert.equal(pool.take(100) === buffer, type === "minor");
  }
});

test("a hot function is not optimized during a pause of the optimizer, but after it", async () => {
  setFlagsFromString("--allow-natives-syntax");
  const isOptimized = runInThisContext("(f) => %ActiveTierIsTurbofan(f) || %ActiveTierIsMaglev(f)");
  const hot = (a: number): number => 2 * a + 1;
  const heat = async (): Promise<boolean> => {
    // A bound function is not inlined into its caller.
    Array.from({ length: 50_000 }, hot.bind(undefined, 1));
    await setImmediate();
    return isOptimized(hot);
  };
  pauseOptimizer(true);
  for (let round = 0; round < 20; round++) assert.equal(await heat(), false);
  pauseOptimizer(false);
  while (!(await heat()));
});
