/** Compares the lessor's two tables, KeySet and KeyLeases, with a Map. */
import assert from "node:assert/strict";
import test from "node:test";
import { SeededRandom } from "../../../../test/sim/random.ts";
import fc from "../../../../test/support/fast-check.ts";
import { KEY_SHAPES } from "../../../../test/support/key-shapes.ts";
import { KeyLeases } from "./key-leases.ts";
import { KeySet, mergedKeys } from "./key-set.ts";

function compare(random: SeededRandom, keyOf: (i: number) => string, keys: number): void {
  const [set, leases, twin] = [new KeySet(), new KeyLeases(), new Map<string, bigint>()];
  for (let round = 0; round < 12; round++) {
    const before = [...twin.keys()].sort();
    const staying = new Set(before);
    const snapshot = set.snapshot();
    const walk = set[Symbol.iterator]();
    const walked: string[] = [];
    const step = (): boolean => {
      const next = walk.next();
      return next.done !== true && walked.push(next.value) > 0;
    };
    const addedShare = [0, 0.1, 0.5, 1][random.integer(4)]!;
    const isInOrder = random.chance(0.5);
    for (let i = 0; i < keys; i++) {
      const key = keyOf(isInOrder ? i : random.integer(keys));
      assert.equal(set.has(key), twin.has(key));
      assert.equal(leases.get(key), twin.get(key) ?? 0n);
      if (random.chance(addedShare)) {
        const lease = BigInt.asIntN(64, random.u64());
        set.add(key);
        for (const map of [leases, twin]) map.set(key, lease);
      } else for (const each of [set, leases, twin, staying]) each.delete(key);
      if (random.chance(0.5)) step();
    }
    while (step());
    const after = [...twin.keys()].sort();
    assert.deepEqual([[...set], set.size], [after, after.length]);
    for (const [key, lease] of twin) assert.equal(leases.get(key), lease);
    assert.deepEqual([...snapshot], before);
    assert.deepEqual(
      walked.filter((key) => staying.has(key)),
      [...staying],
    );
  }
}

for (const [shape, keyOf] of Object.entries(KEY_SHAPES)) {
  test(`a KeySet and KeyLeases hold the same ${shape} keys as a Map, and iterators and snapshots survive changes`, async () => {
    const property = fc.property(fc.noShrink(fc.integer()), (seed) => {
      for (const keys of [10, 30, 1500]) compare(new SeededRandom(seed), keyOf, keys);
    });
    await fc.assert(property, { numRuns: 1 });
  });
}

test("mergedKeys() returns the keys of both sets in order", () => {
  const keys = ["a", "b", "c", "d", "e"];
  for (let mask = 0; mask < 32; mask++) {
    const part = (bit: number): string[] => keys.filter((_, i) => ((mask >> i) & 1) === bit);
    assert.deepEqual([...mergedKeys(part(0), part(1))], keys);
  }
});
