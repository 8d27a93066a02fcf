import assert from "node:assert/strict";
import { test } from "node:test";
import { BackgroundPace } from "./background-pace.ts";
import { RecentWaits } from "./recent-waits.ts";

test("diagnose() names the cause that explains half of the time, prefers CPU wait, and ignores earlier samples", () => {
  const waits = new RecentWaits();
  waits.sample(0, 0);
  waits.synced(900);
  waits.sample(1000, 800);
  waits.synced(5);
  const cause = (tookMs: number, cpuWaitMs: number | undefined, roundTripMs = 0): string =>
    waits.diagnose(tookMs, { atMs: 1500, cpuWaitMs, roundTripMs }).cause;
  assert.equal(cause(400, 810), "other");
  assert.equal(cause(400, 810, 120), "network");
  assert.equal(cause(400, 1000, 120), "cpu");
  assert.equal(cause(1200, 800), "cpu");
  assert.equal(cause(1200, undefined, 400), "disk");
});

test("cpuWaitRatio covers the last minute, and is undefined during the first minute", () => {
  const waits = new RecentWaits();
  for (let second = 0; second < 60; second++) waits.sample(second * 1000, second * 500);
  assert.equal(waits.cpuWaitRatio, undefined);
  waits.sample(60_000, 30_000);
  assert.equal(waits.cpuWaitRatio, 0.5);
  for (let second = 61; second <= 120; second++) waits.sample(second * 1000, 30_000);
  assert.equal(waits.cpuWaitRatio, 0);
});

test("background work pauses only while clients write, and longer while it slows WAL fsyncs", () => {
  const pace = new BackgroundPace();
  let nowMs = 0;
  const step = (syncMs: number): number => {
    nowMs += 10;
    pace.synced(syncMs, nowMs);
    return pace.restRatio(nowMs);
  };
  // A disk that is always slow does not count as slowed by background work.
  assert.deepEqual([20, 20, 40].map(step), [1, 1, 1]);
  assert.deepEqual([50, 50, 50, 50].map(step), [2, 4, 7, 7]);
  assert.equal(Array.from({ length: 20 }, () => step(20)).at(-1), 1);
  assert.equal(pace.restRatio(nowMs + 1001), 0);
});
