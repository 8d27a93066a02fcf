import assert from "node:assert/strict";
import { test } from "node:test";
import { steppedClock } from "../../../test/support/stepped-clock.ts";
import { TurnBudget } from "./turn-budget.ts";

test("tasks that exceed an iteration's budget run in later iterations, in order", () => {
  const { clock, nextTurn } = steppedClock();
  const budget = new TurnBudget(clock);
  const done: number[] = [];
  const task = (n: number) => (): void => {
    done.push(n);
    budget.spend(3);
  };
  assert.equal(budget.isSpent, false);
  task(0)();
  task(1)();
  assert.equal(budget.isSpent, true);
  for (let n = 2; n < 7; n++) budget.wait(task(n));
  nextTurn();
  assert.deepEqual(done, [0, 1, 2, 3]);
  assert.equal(budget.isSpent, true, "who comes now does not overtake those that wait");
  nextTurn();
  nextTurn();
  assert.deepEqual(done, [0, 1, 2, 3, 4, 5, 6]);
  nextTurn();
  assert.equal(budget.isSpent, false);
});

test("with a minimum budget, tasks get half the time that other work takes, up to 4 ms", () => {
  const { clock, nextTurn, pass } = steppedClock();
  const budget = new TurnBudget(clock, 1);
  for (let i = 0; i < 100; i++) budget.run(() => pass(0.5));
  nextTurn();
  const taken = [0, 4, 100, 0].map((othersMs) => {
    pass(othersMs);
    const startedMs = clock.now();
    nextTurn();
    return clock.now() - startedMs;
  });
  assert.deepEqual(taken, [1, 2, 4, 1]);
});
