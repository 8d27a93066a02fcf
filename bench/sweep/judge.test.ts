import assert from "node:assert/strict";
import { test } from "node:test";
import { cellText, judge, needsRound, type Outcome, type Round } from "./judge.ts";

const outcome = (figure: string, ms: number | string): Outcome =>
  typeof ms === "string" ? { failure: ms } : { figures: { [figure]: ms } };
const round = (etcd: number | string, ours: number | string, figure = "duration"): Round => ({
  etcd: outcome(figure, etcd),
  ours: outcome(figure, ours),
});
const state = (...rounds: Round[]): [string, boolean] => [judge(rounds)[0]!.verdict, needsRound(rounds)];
const [GOOD, BAD] = [round(1000, 1500), round(1000, 1501)];

test("a figure is suspect only above one and a half times etcd's, and above its floor", () => {
  assert.deepEqual(state(GOOD), ["fine", false]);
  assert.deepEqual(state(BAD), ["suspect", true]);
  for (const [figure, floor] of Object.entries({ duration: 100, "event p90": 10, CPU: 500, "since the start": 500 })) {
    assert.deepEqual(state(round(1, 1 + floor, figure)), ["fine", false]);
    assert.deepEqual(state(round(1, 2 + floor, figure)), ["suspect", true]);
  }
});

test("the majority of three rounds decides about a suspect", () => {
  assert.ok(needsRound([]));
  assert.deepEqual(state(BAD, BAD), ["worse", false]);
  assert.deepEqual(state(BAD, GOOD), ["suspect", true]);
  assert.deepEqual(state(BAD, GOOD, GOOD), ["fine", false]);
  assert.deepEqual(state(BAD, GOOD, BAD), ["worse", false]);
});

test("a figure that is repeated for the sake of another needs two bad rounds too", () => {
  assert.deepEqual(state(GOOD, BAD), ["fine", false]);
  assert.deepEqual(state(GOOD, BAD, BAD), ["worse", false]);
});

test("a failure of etcd-ts is reported even if it does not repeat, or if etcd fails too", () => {
  assert.deepEqual(state(round(1, "refused")), ["failed", true]);
  assert.deepEqual(state(round(1, "refused"), GOOD), ["failed", false]);
  const [cell] = judge([round("killed", "refused"), GOOD]);
  assert.equal(cellText(cell!), "failed in 1 of 2 rounds (etcd in 1): refused");
});

test("a failure of etcd alone is not held against etcd-ts", () => {
  assert.deepEqual(state(round("killed", 5000)), ["fine", false]);
  assert.equal(cellText(judge([round("killed", 5000)])[0]!), "duration: etcd-ts 5000 ms, etcd failed: killed");
});

test("a cell shows the medians, and whether it was confirmed", () => {
  const text = (...rounds: Round[]): string => cellText(judge(rounds)[0]!);
  assert.equal(
    text(round(50, 900), round(70, 70), round(60, 600)),
    "duration: etcd 60.0 ms, etcd-ts 600 ms (10.00), WORSE",
  );
  assert.equal(text(round(50, 900)), "duration: etcd 50.0 ms, etcd-ts 900 ms (18.00), WORSE but not confirmed");
});
