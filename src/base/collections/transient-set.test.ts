import assert from "node:assert/strict";
import { test } from "node:test";
import { promotedBytes } from "../../../test/support/garbage.ts";
import { filledArray } from "./filled-array.ts";
import { TransientSet } from "./transient-set.ts";

const upTo = (count: number): number[] => Array.from({ length: count }, (_, i) => i);

test("TransientSet keeps long-lived items in order while thousands of others are added and deleted", () => {
  const set = new TransientSet<number>();
  for (const item of upTo(10_000)) {
    set.add(item);
    if (item % 1000 !== 0) set.delete(item);
  }
  set.delete(-1);
  const stayed = upTo(10).map((i) => i * 1000);
  assert.deepEqual([set.size, [...set]], [10, stayed]);
  assert.deepEqual(set.takeAll(), stayed);
  assert.deepEqual([set.size, [...set]], [0, []]);
});

test("iterating a TransientSet visits every remaining item and no deleted item", () => {
  const set = new TransientSet<number>();
  for (const item of upTo(5000)) set.add(item);
  const met: number[] = [];
  for (const item of set) {
    met.push(item);
    set.delete(item);
    set.delete(item + 1);
  }
  assert.deepEqual(
    met,
    upTo(2500).map((i) => 2 * i),
  );
});

test("items deleted from a TransientSet are not promoted to V8's old generation", async () => {
  const set = new TransientSet<object>();
  const held: object[] = [];
  const bytes = await promotedBytes(() => {
    for (let i = 0; i < 1000; i++) {
      const kilobyte = filledArray(128, 0);
      set.add(kilobyte);
      if (held.push(kilobyte) > 10) set.delete(held.shift()!);
    }
  });
  assert.ok(bytes < 200_000, `${bytes} bytes of a megabyte`);
});
