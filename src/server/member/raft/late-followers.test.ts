import assert from "node:assert/strict";
import { test } from "node:test";
import type { RawNode } from "../../../core/raft/raw-node.ts";
import { LateFollowers } from "./late-followers.ts";

/** Of member 2, which is late after 500 ms. It has been sent entry 5, and has written up to `match`. */
function followed() {
  const late = new LateFollowers(500);
  const run = (ms: number, match: number, isLeader = true): void => {
    const progress = [{ id: 2n, match, next: 6 }];
    const node = { withProgress: progress.forEach.bind(progress) } as unknown as RawNode;
    for (let i = 0; i < ms / 100; i++) late.tick(node, isLeader, 100);
  };
  return { run, wasLate: () => late.wasLate(2n, 7000) };
}

test("a follower that leaves an entry unanswered is late, and no longer when it has kept up for a while", () => {
  const { run, wasLate } = followed();
  run(500, 4);
  assert.equal(wasLate(), false);
  run(100, 4);
  run(6900, 5);
  assert.equal(wasLate(), true);
  run(100, 5);
  assert.equal(wasLate(), false);
});

test("a follower is not late for the time in which another member led", () => {
  const { run, wasLate } = followed();
  run(100, 4);
  run(1000, 4, false);
  run(100, 4);
  assert.equal(wasLate(), false);
});
