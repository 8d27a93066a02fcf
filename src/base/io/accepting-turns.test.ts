import assert from "node:assert/strict";
import { test } from "node:test";
import { steppedClock } from "../../../test/support/stepped-clock.ts";
import { AcceptingTurns } from "./accepting-turns.ts";

const ACCEPT_MS = 0.25;

/** Simulates a busy event loop. Each iteration has `workMs` of work, except the first two, which have `firstWorkMs`. */
function busyLoop(workMs: number, firstWorkMs = workMs) {
  const { clock, pass, nextTurn } = steppedClock();
  const turns = new AcceptingTurns(clock);
  const workedAt: number[] = [];
  const work = (): void => {
    workedAt.push(clock.now());
    pass(workedAt.length <= 2 ? firstWorkMs : workMs);
    turns.clock.nextTurn(work);
  };
  turns.clock.nextTurn(work);
  const accept = (connections: number): void => {
    for (let i = 0; i < connections; i++) {
      turns.accepted();
      pass(ACCEPT_MS);
      nextTurn();
    }
  };
  return { clock: turns.clock, workedAt, accept, nextTurn };
}

test("a thousand connections do not wait for a thousand long iterations, and work is deferred by at most 8 ms at a time", () => {
  const { accept, workedAt } = busyLoop(20);
  accept(1000);
  assert.ok(workedAt.length > 25 && workedAt.length < 40, `${workedAt.length} long turns`);
  for (let i = 1; i < workedAt.length; i++) assert.ok(workedAt[i]! - workedAt[i - 1]! <= 20 + 8 + 2 * ACCEPT_MS);
});

test("under a flood of connections, work is deferred for about as long as it takes to run", () => {
  const { accept, clock, workedAt } = busyLoop(4);
  accept(1000);
  assert.ok((workedAt.length * 4) / clock.now() > 0.4);
});

test("no work is deferred after short iterations or for single connections", () => {
  const short = busyLoop(2);
  short.accept(100);
  assert.equal(short.workedAt.length, 100);
  const single = busyLoop(20);
  for (let i = 0; i < 50; i++) {
    single.accept(1);
    single.nextTurn();
  }
  assert.equal(single.workedAt.length, 100);
});

test("one long iteration does not slow down the short ones after it", () => {
  const { accept, workedAt } = busyLoop(1, 20);
  accept(1000);
  assert.ok(workedAt.length > 950, `${workedAt.length} turns`);
});

test("when connections stop arriving, all deferred work runs once and in order, and deferring stops", () => {
  for (let connections = 1; connections < 80; connections++) {
    const { accept, clock, nextTurn } = busyLoop(5);
    const done: number[] = [];
    for (let i = 0; i < connections + 2; i++) {
      clock.nextTurn(() => done.push(i));
      if (i < connections) accept(1);
      else nextTurn();
    }
    assert.deepEqual(
      done,
      Array.from({ length: connections + 2 }, (_, i) => i),
    );
  }
});
