import assert from "node:assert/strict";
import { test } from "node:test";
import { FairQueue } from "./fair-queue.ts";

test("FairQueue serves parties in turn, each with its oldest item that was not deleted", () => {
  const queue = new FairQueue<string>();
  for (const item of ["a1", "a2", "a3", "b1", "c1", "c2"]) queue.add(item[0]!, item);
  assert.equal(queue.shift(), "a1");
  queue.delete("a", "a2");
  queue.delete("a", "a1");
  queue.add("a", "a2");
  assert.equal(queue.size, 5);
  assert.deepEqual(
    Array.from({ length: 6 }, () => queue.shift()),
    ["b1", "c1", "a3", "c2", "a2", undefined],
  );
  assert.equal(queue.size, 0);
});

/**
 * Returns the sum of the sizes of all Maps and Sets over which `run` starts an iteration. This approximates its cost,
 * because a new iterator must skip all deleted entries before the first live one.
 */
function sizesIterated(run: () => void): number {
  let sum = 0;
  const restores = [Map, Set].flatMap(({ prototype }) =>
    ["entries", "keys", "values", Symbol.iterator].map((method) => {
      const iterate = Reflect.get(prototype, method);
      Reflect.set(prototype, method, function (this: Set<unknown>) {
        sum += this.size;
        return iterate.call(this);
      });
      return () => Reflect.set(prototype, method, iterate);
    }),
  );
  try {
    run();
  } finally {
    for (const restore of restores) restore();
  }
  return sum;
}

for (const parties of [1, 10_000]) {
  test(`FairQueue does not rescan a long queue of ${parties} parties for each item`, () => {
    const queue = new FairQueue<number>();
    for (let item = 0; item < 10_000; item++) queue.add(String(item % parties), item);
    const searched = sizesIterated(() => {
      for (let item = 0; item < 10_000; item++) assert.equal(queue.shift(), item);
    });
    assert.ok(searched < 100_000, `iterators began on ${searched} entries`);
  });
}
