import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { DueHeap, DueTimer } from "./due-heap.ts";

test("DueHeap returns the timers in order after any sequence of reschedules and removals", async () => {
  await fc.assert(
    fc.property(fc.array(fc.tuple(fc.nat(20), fc.integer({ min: -1, max: 30 })), { maxLength: 200 }), (moves) => {
      const heap = new DueHeap<number>();
      const timers = Array.from({ length: 21 }, (_, i) => new DueTimer(i));
      const twin = new Map<number, number>();
      for (const [i, due] of moves) {
        if (due < 0) {
          heap.remove(timers[i]!);
          twin.delete(i);
        } else {
          heap.set(timers[i]!, due);
          twin.set(i, due);
        }
        assert.equal(heap.size, twin.size);
        assert.equal(heap.first()?.dueMs, twin.size === 0 ? undefined : Math.min(...twin.values()));
      }
      const out: number[] = [];
      for (let t = heap.first(); t !== undefined; t = heap.first()) {
        out.push(t.dueMs);
        heap.remove(t);
      }
      assert.deepEqual(
        out,
        [...twin.values()].sort((a, b) => a - b),
      );
    }),
    { numRuns: 300 },
  );
});
