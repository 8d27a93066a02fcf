import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { FloodBudget } from "./flood-budget.ts";

test("a flood budget allows its burst, then its rate, and productive frames earn more", () => {
  const clock = new HandClock();
  const budget = new FloodBudget(clock, 10, 5);
  for (let i = 0; i < 10; i++) assert.ok(budget.spend(1));
  assert.equal(budget.spend(1), false);
  clock.advance(1000);
  for (let i = 0; i < 5; i++) assert.ok(budget.spend(1));
  assert.equal(budget.spend(1), false);
  budget.earn(2);
  assert.ok(budget.spend(2));
  assert.equal(budget.spend(1), false);
  clock.advance(1_000_000);
  for (let i = 0; i < 10; i++) assert.ok(budget.spend(1));
  assert.equal(budget.spend(1), false);
});
