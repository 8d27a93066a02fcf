import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "../../../../test/support/fast-check.ts";
import { END_OF_KEYS } from "../../../base/bytes.ts";
import { IntervalTree } from "./interval-tree.ts";

const point = fc.string({ unit: fc.constantFrom("a", "b", "c", "\xff", "\x00"), maxLength: 3 });
const end = fc.oneof({ weight: 6, arbitrary: point }, { weight: 1, arbitrary: fc.constant(END_OF_KEYS) });

test("IntervalTree agrees with a list of intervals, through inserts and removals", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.record({ start: point, end, remove: fc.boolean(), at: point }), { maxLength: 120 }),
      (steps) => {
        const tree = new IntervalTree<string>();
        const twin = new Map<string, { start: string; end: string }>();
        for (const step of steps) {
          if (step.start >= step.end) continue;
          const name = JSON.stringify([step.start, step.end]);
          assert.equal(tree.find(step.start, step.end), twin.has(name) ? name : undefined);
          if (step.remove) {
            assert.equal(tree.remove(step.start, step.end), twin.delete(name));
          } else if (!twin.has(name)) {
            tree.insert(step.start, step.end, name);
            twin.set(name, step);
          }
          assert.equal(tree.size, twin.size);
          const expected = [...twin].filter(([, i]) => i.start <= step.at && step.at < i.end).map(([n]) => n);
          const actual: string[] = [];
          tree.stab(step.at, actual);
          assert.deepEqual(actual.sort(), expected.sort());
          assert.equal(tree.covers(step.at), expected.length > 0);
        }
      },
    ),
    { numRuns: 400 },
  );
});

test("IntervalTree.stab() visits few nodes among ten thousand intervals that do not contain the point", () => {
  const tree = new IntervalTree<number>();
  const name = (i: number): string => `k${String(i).padStart(6, "0")}`;
  let compared = 0;
  // Count the comparisons with the search point, as a measure of the nodes visited.
  for (let i = 0; i < 10_000; i++) tree.insert(name(i), name(i + 1), i);
  const probe = {
    [Symbol.toPrimitive]: (): string => {
      compared++;
      return name(5000);
    },
  } as unknown as string;
  const hits: number[] = [];
  tree.stab(probe, hits);
  assert.deepEqual(hits, [5000]);
  assert.ok(compared < 400, `${compared} comparisons`);
});

test("IntervalTree.covers() is not misled by a removed long interval, however the tree was rotated", () => {
  for (let secret = 1; secret < 400; secret += 2) {
    const tree = new IntervalTree<string>(secret * 7919);
    for (const [start, end] of ["xy", "pq", "fg", "az", "de", "bc"]) tree.insert(start!, end!, "");
    tree.remove("a", "z");
    assert.equal(
      Array.from("abcdefgpqxyz")
        .filter((point) => tree.covers(point))
        .join(""),
      "bdfpx",
      `secret ${secret}`,
    );
  }
});

test("IntervalTree stays balanced for descending inserts, and a search excludes intervals that end at its point", () => {
  const tree = new IntervalTree<number>();
  const name = (i: number): string => String(i).padStart(4, "0");
  for (let i = 2000; i > 0; i--) tree.insert(name(i), name(2001), i);
  const comparisons = (point: number): number => {
    let compared = 0;
    const probe = {
      [Symbol.toPrimitive]: (): string => {
        compared++;
        return name(point);
      },
    };
    tree.stab(probe as unknown as string, []);
    return compared;
  };
  assert.ok(comparisons(1) < 100, `${comparisons(1)} comparisons`);
  assert.equal(comparisons(2001), 1);
});

test("IntervalTree with a secret stays balanced for an insertion order crafted against the default priorities", () => {
  const COUNT = 20_000;
  // Reproduce the priorities of a tree without a secret, and order the intervals by them, which would degrade that tree
  // to a list.
  const order: { at: number; priority: number }[] = [];
  for (let at = 0, x = 0x2545f491; at < COUNT; at++) {
    x ^= x << 13;
    x ^= x >>> 17;
    x ^= x << 5;
    order.push({ at, priority: x });
  }
  const names: string[] = [];
  for (const [rank, { at }] of order.sort((a, b) => a.priority - b.priority).entries())
    names[at] = String(rank).padStart(6, "0");
  const tree = new IntervalTree<string>(0x1234567);
  for (const name of names) tree.insert(name, `${name}\0`, name);
  const hits: string[] = [];
  tree.stab("010000", hits);
  assert.deepEqual(hits, ["010000"]);
});
