import assert from "node:assert/strict";
import { test } from "node:test";
import { steppedClock } from "../../../test/support/stepped-clock.ts";
import { Slices } from "./slices.ts";

test("a request that arrives during a slice is handled before the next slice", () => {
  const { clock, pass, nextTurn } = steppedClock();
  const slices = new Slices(clock);
  const done: string[] = [];
  assert.equal(slices.isOver, false);
  pass(1);
  assert.equal(slices.isOver, true);
  slices.onNext(() => done.push("slice"));
  // The event loop reads a request, and schedules its WAL write for the end of the iteration.
  clock.nextTurn(() => done.push("request"));
  nextTurn();
  nextTurn();
  assert.deepEqual(done, ["request", "slice"]);
  assert.equal(slices.isOver, false);
});

test("on a busy event loop, each iteration has a slice of a fifth of the time, but at most 4 ms", () => {
  const { clock, pass, nextTurn } = steppedClock();
  const slices = new Slices(clock);
  const lengthsMs: number[] = [];
  for (const othersMs of [2, 8, 100, 1]) {
    slices.onNext(() => {
      const startedMs = clock.now();
      while (!slices.isOver) pass(0.5);
      lengthsMs.push(clock.now() - startedMs);
    });
    pass(othersMs);
    nextTurn();
  }
  assert.deepEqual(lengthsMs, [1, 2, 4, 1]);
});
