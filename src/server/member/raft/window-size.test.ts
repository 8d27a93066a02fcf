import assert from "node:assert/strict";
import { test } from "node:test";
import { WindowSize } from "./window-size.ts";

/** The size after each round, beginning with 10 bytes. */
function sizesOf(rounds: number, delayMs: (bytes: number, round: number) => number, baseDelayMs = 0): number[] {
  const size = new WindowSize(10, { ms: baseDelayMs });
  let nowMs = 0;
  return Array.from({ length: rounds }, (_, round) => {
    const sinceMs = nowMs;
    nowMs += delayMs(size.bytes, round);
    size.observe({ bytes: size.bytes, sinceMs }, nowMs);
    // Proposed under the last size, so it says nothing about the new one.
    size.observe({ bytes: 1000, sinceMs }, nowMs);
    return size.bytes;
  });
}

test("the size grows up to its bound where more bytes take no longer", () => {
  const sizes = sizesOf(3, () => 200);
  assert.deepEqual(sizes, [40, 160, 160]);
});

test("the size grows although writes then wait for two syncs instead of one", () => {
  const sizes = sizesOf(3, (bytes) => (bytes === 10 ? 100 : 200));
  assert.deepEqual(sizes, [40, 80, 160]);
});

test("the size stays small where the delay grows with it", () => {
  const sizes = sizesOf(3, (bytes) => 10 * bytes);
  assert.deepEqual(sizes, [40, 40, 40]);
});

test("the size does not grow where writes take a second", () => {
  const sizes = sizesOf(2, () => 1000);
  assert.deepEqual(sizes, [10, 10]);
});

test("the size grows again after a disk has become slow", () => {
  const sizes = sizesOf(4, (_, round) => (round === 0 ? 10 : 200));
  assert.deepEqual(sizes, [40, 10, 40, 160]);
});

test("a stall in the first round is forgotten", () => {
  const sizes = sizesOf(20, (bytes, round) => (round === 0 ? 400 : bytes));
  assert.deepEqual([sizes[10], sizes[19]], [100, 40]);
});

test("the first round is as large as the delay of single writes calls for", () => {
  const sizes = [0, 2, 8, 16, 100, 1000].map((ms) => new WindowSize(1000, { ms }).bytes);
  assert.deepEqual(sizes, [1000, 1000, 1000, 2000, 12_500, 16_000]);
});

test("at a distance no round is smaller than the first", () => {
  const sizes = sizesOf(40, () => 100, 100);
  assert.equal(Math.min(...sizes), 125);
});

test("over a link that is distant and narrow the size falls to what that carries", () => {
  // It takes two seconds for the first round, and a second for 62 bytes.
  const sizes = sizesOf(40, (bytes) => Math.max(100, 16 * bytes), 100);
  assert.ok(Math.max(...sizes) <= 62.5, String(sizes));
});
