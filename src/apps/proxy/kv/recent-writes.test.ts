import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../../test/support/fake-call.ts";
import { RecentWrites } from "./recent-writes.ts";

test("a response is stale if a newer write touched its range, in whatever order the writes were recorded", () => {
  const writes = new RecentWrites(new HandClock());
  writes.note("b", "b\0", 5);
  writes.note("x", "z", 9);
  writes.note("d", "d\0", 7);
  const isBehind = (start: string, end: string, revision: number): boolean => writes.isBehind(start, end, revision);
  assert.deepEqual([isBehind("b", "b\0", 4), isBehind("b", "b\0", 5), isBehind("a", "a\0", 4)], [true, false, false]);
  assert.deepEqual([isBehind("c", "e", 6), isBehind("c", "e", 7), isBehind("y", "y\0", 8)], [true, false, true]);
});

test("old writes are remembered only by their highest revision", () => {
  const writes = new RecentWrites(new HandClock());
  for (let revision = 1; revision <= 5000; revision++) writes.note("a", "a\0", revision);
  assert.deepEqual([writes.isBehind("b", "b\0", 2000), writes.isBehind("b", "b\0", 4000)], [true, false]);
});

test("a write with very long keys is remembered only by its revision, even when older writes are dropped later", () => {
  const writes = new RecentWrites(new HandClock());
  writes.note("a".repeat(100_000), "b", 9000);
  for (let revision = 1; revision <= 5000; revision++) writes.note("a", "a\0", revision);
  assert.deepEqual([writes.isBehind("x", "y", 8999), writes.isBehind("x", "y", 9000)], [true, false]);
});

test("a write is forgotten after a minute, even with no activity meanwhile", () => {
  const clock = new HandClock();
  const writes = new RecentWrites(clock);
  writes.note("a", "a\0", 9000);
  clock.advance(60_000);
  assert.equal(writes.isBehind("a", "a\0", 5), false);
});
