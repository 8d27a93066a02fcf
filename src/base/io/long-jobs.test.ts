import assert from "node:assert/strict";
import { test } from "node:test";
import { steppedClock } from "../../../test/support/stepped-clock.ts";
import { LongJobs } from "./long-jobs.ts";

test("long jobs share a time slice, and their tasks run in order", async () => {
  const { clock, pass, nextTurn } = steppedClock();
  const jobs = new LongJobs(clock);
  let tasks = 0;
  const task = (): number => {
    pass(0.6);
    return ++tasks;
  };
  const results = [jobs.run(task), jobs.run(task), jobs.run(task)];
  const done = Array.from({ length: 4 }, () => {
    nextTurn();
    return tasks;
  });
  assert.deepEqual(done, [0, 2, 2, 3]);
  assert.deepEqual(await Promise.all(results), [1, 2, 3]);
});

test("a task's error rejects only its own job, and the other jobs continue", async () => {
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

test("repeat() runs steps until the slice is over, and continues in the next slice", async () => {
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
