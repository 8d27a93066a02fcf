import assert from "node:assert/strict";
import { test } from "node:test";
import { ActivityBoard } from "./activity-board.ts";

function board(): { board: ActivityBoard; pass: (ms: number) => void } {
  let nowMs = 0;
  return { board: new ActivityBoard({ now: () => nowMs }), pass: (ms) => void (nowMs += ms) };
}

test("an obstacle is timed from a step's first failure, and is cleared when the step changes", () => {
  const { board: own, pass } = board();
  for (const obstacle of ["one", "another"]) {
    own.begin("joining", "it adds itself");
    own.block(obstacle);
    pass(20_000);
  }
  const step = { kind: "joining", step: "it adds itself", stepSeconds: 40 };
  assert.deepEqual(own.report().activity, { ...step, obstacle: "another", blockedSeconds: 40 });
  own.begin("joining", "it is a learner");
  assert.deepEqual(own.report().activity, { kind: "joining", step: "it is a learner", stepSeconds: 0 });
  own.startServing();
  assert.deepEqual(own.report(), { activity: undefined, servingSeconds: 0 });
});

test("a start without a leader is reported as waiting once that lasts longer than an election", () => {
  const { board: own, pass } = board();
  own.setLeaderless("no connection to b");
  pass(1999);
  assert.equal(own.report().activity!.kind, "starting");
  pass(1);
  const { kind, obstacle } = own.report().activity!;
  assert.deepEqual([kind, obstacle], ["waiting", "no connection to b"]);
});
