/**
 * A lease with more keys than a `Set` can hold. Its limit is 2^24 items, and up to half as many deleted ones count too.
 */
import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseKeys } from "../../src/etcd/state/lease/lease-keys.ts";

test("keys can be added to and removed from a lease that has nine million keys", () => {
  const count = 9_000_000;
  const keys = new LeaseKeys();
  for (let i = 0; i < count; i++) keys.add(`k${i}`);
  for (let i = 0; i < count; i++) {
    keys.delete(`k${i}`);
    keys.add(`k${count + i}`);
  }
  const last = `k${2 * count - 1}`;
  keys.delete(`k${count}`);
  keys.add(`k${count + 1}`);
  keys.add(last);
  assert.deepEqual([keys.size, [...keys].length], [count - 1, count - 1]);
  assert.deepEqual([keys.has(`k${count}`), keys.has(last)], [false, true]);
});
