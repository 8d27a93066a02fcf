import assert from "node:assert/strict";
import { test } from "node:test";
import { mayWaitForQuorum } from "./quorum-wait.ts";

const report = (cpuWaitShare: number, ageMs = 0) => ({ vitals: { cpuWaitShare }, ageMs });
const NEVER = Number.POSITIVE_INFINITY;

for (const [name, reports, ticksSincePostponed, waits] of [
  ["nobody is short of CPU", [report(0.1), report(0.5, 1500)], NEVER, false],
  ["it is overloaded itself, and no follower reports", [report(0.9)], NEVER, true],
  ["a follower was overloaded when it fell silent", [report(0), report(0.9, 3000)], NEVER, true],
  ["the only overloaded follower has long been gone", [report(0), report(0.9, 3001)], NEVER, false],
  ["it has just waited", [report(0.9)], 9, false],
  ["a quorum check has passed since it waited", [report(0.9)], 10, true],
] as const)
  test(`a leader without a quorum ${waits ? "waits" : "steps down"} if ${name}`, () => {
    assert.equal(mayWaitForQuorum({ reports, ticksSincePostponed, electionTicks: 10, tickMs: 100 }), waits);
  });
