import assert from "node:assert/strict";
import { test } from "node:test";
import { steppedClock } from "../../test/support/stepped-clock.ts";
import { AcceptingTurns } from "./accepting-turns.ts";

const ACCEPT_MS = 0.25;

/** A loop with work that never ends, and takes so long in each of its turns but the first two. */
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

test("a thousand connections do not wait for a thousand long turns, and the work for 8 ms at a time", () => {
  const { accept, workedAt } = busyLoop(20);
  accept(1000);
  assert.ok(workedAt.length > 25 && workedAt.length < 40, `${workedAt.length} long turns`);
  for (let i = 1; i < workedAt.length; i++) assert.ok(workedAt[i]! - workedAt[i - 1]! <= 20 + 8 + 2 * ACCEPT_MS);
});

test("under a flood of connections, the work is put off for about as long as it takes", () => {
  const { accept, clock, workedAt } = busyLoop(4);
  accept(1000);
  assert.ok((workedAt.length * 4) / clock.now() > 0.4);
});

test("neither short turns nor single connections put anything off", () => {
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

test("one long turn does not slow the short ones after it", () => {
  const { accept, workedAt } = busyLoop(1, 20);
  accept(1000);
  assert.ok(workedAt.length > 950, `${workedAt.length} turns`);
});

test("whenever connections stop coming, all work is done once and in order, and none is put off any more", () => {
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
