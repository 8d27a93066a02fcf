import assert from "node:assert/strict";
import { test } from "node:test";
import { Prng } from "../../../test/support/prng.ts";
import { freshSeed } from "../../../test/support/seed.ts";
import { IdTable } from "./id-table.ts";

test("IdTable behaves like a Map, with a mix of long-lived and short-lived items", (t) => {
  const prng = new Prng(freshSeed());
  t.diagnostic(`SEED=${prng.seed}`);
  const table = new IdTable<{ readonly id: number }>();
  const twin = new Map<number, { readonly id: number }>();
  let next = 1;
  for (let step = 0; step < 50_000; step++) {
    // Alternate between phases in which the table grows and shrinks.
    const isGrowing = Math.floor(step / 5000) % 2 === 0;
    if (twin.size === 0 || prng.chance(isGrowing ? 0.52 : 0.48)) {
      const item = { id: next };
      next += prng.chance(0.1) ? 2 * (1 + prng.integer(100)) : 2;
      table.add(item);
      twin.set(item.id, item);
    } else {
      const ids = [...twin.keys()];
      const id = prng.chance(0.8) ? ids.at(-1)! : prng.pick(ids);
      assert.equal(table.delete(id), twin.get(id));
      twin.delete(id);
    }
    assert.equal(table.size, twin.size);
    for (const id of [next, next - 2, 1 + 2 * prng.integer(next)]) assert.equal(table.get(id), twin.get(id));
    if (step % 1000 === 0) {
      assert.deepEqual(new Set(table.all()), new Set(twin.values()));
      for (const item of twin.values()) assert.equal(table.get(item.id), item);
    }
  }
  assert.equal(table.delete(next), undefined);
  assert.equal(table.size, twin.size);
  table.clear();
  assert.deepEqual([table.size, table.all(), table.get(1)], [0, [], undefined]);
});

/** Creates items that count how often their id is read. */
function countedItems(ids: readonly number[]): { readonly items: { readonly id: number }[]; looks: number } {
  const counted = {
    looks: 0,
    items: ids.map((id) => ({
      get id() {
        counted.looks++;
        return id;
      },
    })),
  };
  return counted;
}

test("IdTable deletes items with consecutive ids without looking at all the others", () => {
  const count = 5000;
  const ids = Array.from({ length: count }, (_, i) => 2 ** 40 + i);
  const counted = countedItems(ids);
  const table = new IdTable<{ readonly id: number }>();
  for (const item of counted.items) table.add(item);
  counted.looks = 0;
  for (const id of ids) assert.equal(table.delete(id), counted.items[id - ids[0]!]);
  assert.ok(counted.looks < 10 * count, `${counted.looks} looks for ${count} items`);
});

test("IdTable finds items quickly even if an attacker chose colliding ids", () => {
  const count = 5000;
  const ids = Array.from({ length: count }, (_, i) => 1 + i * 65_536);
  const counted = countedItems(ids);
  const table = new IdTable<{ readonly id: number }>(0x2545f491);
  for (const item of counted.items) table.add(item);
  counted.looks = 0;
  for (const id of ids) assert.equal(table.get(id)?.id, id);
  assert.ok(counted.looks < 10 * count, `${counted.looks} looks for ${count} items`);
});
