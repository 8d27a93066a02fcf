import assert from "node:assert/strict";
import { test } from "node:test";
import type { PeerState } from "../join/rules/bootstrap-step.ts";
import { Absences, absencesText, covers, parseAbsences } from "./absence.ts";

const REFUSED: PeerState = { kind: "silent", reason: "", isRefused: true };
const TIMEOUT: PeerState = { kind: "silent", reason: "" };
const RUNNING: PeerState = { kind: "member", clusterId: 1n, members: [] };

/** Observes one state each second, and asks whether that covers the time from `stopMs` to the last observation. */
function isCovered(states: readonly PeerState[], stopMs = 0): boolean {
  const absences = new Absences();
  for (const [at, state] of states.entries()) absences.observe(7n, [state], at * 1000);
  const nowMs = states.length * 1000;
  const own = { memberId: 7n, fromAgeMs: nowMs - stopMs, toAgeMs: 1000 };
  return parseAbsences(absencesText(absences.list(nowMs))).some((seen) => covers(seen, own));
}

const times = (count: number, state: PeerState): PeerState[] => Array(count).fill(state);

test("a port that has refused connections from the stop to the start shows that the member has not run", () => {
  assert.equal(isCovered(times(9, REFUSED)), true);
  assert.equal(isCovered([...times(4, REFUSED), TIMEOUT, ...times(4, REFUSED)]), true);
});

test("a later run, a silent machine or a late witness shows nothing", () => {
  assert.equal(isCovered([...times(4, REFUSED), RUNNING, ...times(4, REFUSED)]), false);
  assert.equal(isCovered([...times(4, REFUSED), ...times(3, TIMEOUT), ...times(4, REFUSED)]), false);
  assert.equal(isCovered([...times(4, TIMEOUT), ...times(4, REFUSED)]), false);
  assert.equal(isCovered(times(9, REFUSED), -5000), false);
});

test("a stop that a clock step has put after the start is not covered", () => {
  assert.equal(isCovered(times(9, REFUSED), 60_000), false);
});

test("a clock that is a little behind at the start does not hide a move, but one that is far behind does", () => {
  const seen = { memberId: 7n, fromAgeMs: 3600, toAgeMs: 0 };
  const isCoveredAt = (fromAgeMs: number): boolean => covers(seen, { memberId: 7n, fromAgeMs, toAgeMs: 1600 });
  assert.deepEqual([isCoveredAt(900), isCoveredAt(-1000)], [true, false]);
});
