import assert from "node:assert/strict";
import { test } from "node:test";
import { steppedClock } from "../../test/support/stepped-clock.ts";
import { LongJobs } from "./long-jobs.ts";

test("long jobs share a slice, and their pieces are done in order", async () => {
  const { clock, pass, nextTurn } = steppedClock();
  const jobs = new LongJobs(clock);
  let pieces = 0;
  const piece = (): number => {
    pass(0.6);
    return ++pieces;
  };
  const results = [jobs.run(piece), jobs.run(piece), jobs.run(piece)];
  const done = Array.from({ length: 4 }, () => {
    nextTurn();
    return pieces;
  });
  assert.deepEqual(done, [0, 2, 2, 3]);
  assert.deepEqual(await Promise.all(results), [1, 2, 3]);
});

test("a job hears of the error of its piece, and the others go on", async () => {
  const { clock, nextTurn } = steppedClock();
  const jobs = new LongJobs(clock);
  const failure = jobs.run(() => {
    throw new Error("no");
  });
  const other = jobs.run(() => 1);
  nextTurn();
  nextTurn();
  await assert.rejects(failure, /no/);
  assert.equal(await other, 1);
});

test("short steps are repeated until the slice is over, and go on in the next one", async () => {
  const { clock, pass, nextTurn } = steppedClock();
  let steps = 0;
  const done = new LongJobs(clock).repeat(() => {
    pass(0.25);
    return ++steps === 10;
  });
  const afterSlices: number[] = [];
  for (let slice = 0; slice < 3; slice++) {
    nextTurn();
    nextTurn();
    afterSlices.push(steps);
    await Promise.resolve();
  }
  await done;
  assert.deepEqual(afterSlices, [4, 8, 10]);
});
