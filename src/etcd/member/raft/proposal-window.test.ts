import assert from "node:assert/strict";
import { test } from "node:test";
import { ProposalWindow } from "./proposal-window.ts";

/** A window that fits one proposal at a time, even at its maximum size. */
function windowOf(onCancel?: () => void) {
  const proposed: number[] = [];
  const pending = new Set<number>();
  const unwanted = new Set<number>();
  const limits = { proposalWindowBytes: 1, waitingProposalBytes: 1_000_000 };
  const window = new ProposalWindow(limits, {
    propose: (_data, suffix) => void proposed.push(suffix),
    isPending: (suffix) => pending.has(suffix),
    cancelIfUnwanted(suffix): boolean {
      if (unwanted.has(suffix) && pending.delete(suffix)) onCancel?.();
      return unwanted.has(suffix);
    },
  });
  const add = (suffix: number, { connection = "a", deadlineMs = 7000, bytes = 100 } = {}): boolean => {
    pending.add(suffix);
    return window.add({ data: new Uint8Array(bytes), suffix, deadlineMs, connection }, 0);
  };
  /** Applies all in-flight proposals at each of the given times. */
  const applyAt = (...timesMs: number[]): void => {
    for (const nowMs of timesMs) {
      for (const suffix of proposed) pending.delete(suffix);
      window.advance(nowMs);
    }
  };
  return { window, proposed, pending, unwanted, add, applyAt };
}

test("the queue is limited, and one connection cannot fill all of it", () => {
  const { window, unwanted, add, applyAt } = windowOf();
  let suffix = 0;
  const taken = (connection: string): number => {
    let count = 0;
    while (count < 100 && add(++suffix, { connection, bytes: 100_000 })) count++;
    return count;
  };
  assert.deepEqual([taken("a"), taken("b"), taken("c")], [10, 1, 0]);
  applyAt(1, 2);
  assert.equal(taken("a"), 1);
  unwanted.add(5);
  window.tick(3);
  assert.equal(taken("a"), 1);
});

test("connections are served round-robin", () => {
  const { proposed, add, applyAt } = windowOf();
  for (const suffix of [1, 2, 3, 4]) add(suffix);
  for (const suffix of [5, 6]) add(suffix, { connection: "b" });
  applyAt(1, 2, 3, 4, 5);
  assert.deepEqual(proposed, [1, 2, 5, 3, 6, 4]);
});

test("proposals that can still meet their deadline go before late proposals of any connection", () => {
  const { proposed, add, applyAt } = windowOf();
  for (const suffix of [1, 2, 3]) add(suffix, { deadlineMs: 150 });
  add(4);
  for (const suffix of [5, 6]) add(suffix, { connection: "b" });
  applyAt(100, 200, 300, 400, 500);
  assert.deepEqual(proposed, [1, 4, 5, 6, 3, 2]);
});

test("a proposal that seemed late after one slow write regains its place in the queue", () => {
  const { proposed, add, applyAt } = windowOf();
  for (const suffix of [1, 2, 3, 4]) add(suffix, { deadlineMs: suffix === 2 ? 1500 : 7000 });
  applyAt(1000, 1010, 1020);
  assert.deepEqual(proposed, [1, 3, 2, 4]);
});

test("a lost proposal frees its space in the window after two seconds", () => {
  const { window, proposed, add } = windowOf();
  for (const suffix of [1, 2, 3]) add(suffix);
  window.tick(1999);
  assert.deepEqual(proposed, [1]);
  window.tick(2000);
  assert.deepEqual(proposed, [1, 2]);
});

test("a cancelled proposal is not submitted, and its callback may add another proposal", () => {
  for (const endsAtTick of [true, false]) {
    const { window, proposed, pending, unwanted, add, applyAt } = windowOf(() => add(4));
    for (const suffix of [1, 2, 3]) add(suffix);
    unwanted.add(2);
    if (endsAtTick) window.tick(0);
    assert.equal(pending.has(2), !endsAtTick);
    applyAt(1, 2, 3, 4);
    assert.deepEqual(
      proposed.toSorted((a, b) => a - b),
      [1, 3, 4],
    );
  }
});
