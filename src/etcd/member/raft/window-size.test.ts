import assert from "node:assert/strict";
import { test } from "node:test";
import { WindowSize } from "./window-size.ts";

/** Returns the window size after each round, starting with 10 bytes. */
function sizesOf(rounds: number, delayMs: (bytes: number, round: number) => number, baseDelayMs = 0): number[] {
  const size = new WindowSize(10, { ms: baseDelayMs });
  let nowMs = 0;
  return Array.from({ length: rounds }, (_, round) => {
    const sinceMs = nowMs;
    nowMs += delayMs(size.bytes, round);
    size.observe({ bytes: size.bytes, sinceMs }, nowMs);
    // This proposal was submitted under the previous size, so it must not count for the new size.
    size.observe({ bytes: 1000, sinceMs }, nowMs);
    return size.bytes;
  });
}

test("the size grows to its maximum if more bytes add no latency", () => {
  const sizes = sizesOf(3, () => 200);
  assert.deepEqual(sizes, [40, 160, 160]);
});

test("the size grows even if writes then wait for two fsyncs instead of one", () => {
  const sizes = sizesOf(3, (bytes) => (bytes === 10 ? 100 : 200));
  assert.deepEqual(sizes, [40, 80, 160]);
});

test("the size stays small if the latency grows with it", () => {
  const sizes = sizesOf(3, (bytes) => 10 * bytes);
  assert.deepEqual(sizes, [40, 40, 40]);
});

test("the size does not grow if writes take a second", () => {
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

test("the size of the first round follows the latency of single writes", () => {
  const sizes = [0, 2, 8, 16, 100, 1000].map((ms) => new WindowSize(1000, { ms }).bytes);
  assert.deepEqual(sizes, [1000, 1000, 1000, 2000, 12_500, 16_000]);
});

test("on a link with high latency, no round is smaller than the first", () => {
  const sizes = sizesOf(40, () => 100, 100);
  assert.equal(Math.min(...sizes), 125);
});

test("on a link with high latency and low bandwidth, the size falls to what the link carries", () => {
  // The link takes about two seconds for the first round, and one second for 62 bytes.
  const sizes = sizesOf(40, (bytes) => Math.max(100, 16 * bytes), 100);
  assert.ok(Math.max(...sizes) <= 62.5, String(sizes));
});
