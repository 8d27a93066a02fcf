import assert from "node:assert/strict";
import { test } from "node:test";
import { TransientMap } from "./transient-map.ts";

/** Creates a map with the keys 0 to count - 1, and shifts the first one. */
function shiftedMap(count: number): TransientMap<number, string> {
  const map = new TransientMap<number, string>();
  for (let key = 0; key < count; key++) map.set(key, "old");
  assert.deepEqual(map.shift(), [0, "old"]);
  return map;
}

test("TransientMap.shift() never returns a deleted entry, after any number of changes since the last shift", () => {
  const map = shiftedMap(1000);
  map.set(1000, "new");
  for (let key = 1; key < 1000; key++) map.take(key);
  assert.deepEqual([map.shift(), map.shift()], [[1000, "new"], undefined]);
});

test("TransientMap.shift() never returns an entry from before clear()", () => {
  const map = shiftedMap(3);
  map.clear();
  map.set(3, "new");
  assert.deepEqual(map.shift(), [3, "new"]);
});
