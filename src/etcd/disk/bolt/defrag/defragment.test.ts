import assert from "node:assert/strict";
import { test } from "node:test";
import { CopyPace } from "./defragment.ts";

test("writers at half the speed of the defragmentation copy never wait", () => {
  const pace = new CopyPace();
  for (let i = 0; i < 100; i++) {
    pace.committed(10_000, 1e6, 0);
    assert.equal(pace.isOutpaced(0), false);
    pace.copied(20_000, 2e6);
  }
});

test("faster writers wait for the copy to catch up, but for a limited time and not for all of a huge write", () => {
  const pace = new CopyPace();
  pace.committed(1e6, 1e9, 1000);
  assert.deepEqual([pace.isOutpaced(1199), pace.isOutpaced(1200)], [true, false]);
  pace.copied(0, 40e6);
  assert.equal(pace.isOutpaced(1000), false);
});
