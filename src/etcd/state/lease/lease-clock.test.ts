import assert from "node:assert/strict";
import { test } from "node:test";
import { LeaseClock } from "./lease-clock.ts";

test("the lease clock counts a gap of up to a second in full, and a longer gap as half a second", () => {
  const clock = new LeaseClock();
  assert.deepEqual(
    [9000, 10_000, 11_001, 11_101, 71_101].map((nowMs) => clock.at(nowMs)),
    [9000, 10_000, 10_500, 10_600, 11_100],
  );
  assert.deepEqual([clock.takePausedMs(), clock.takePausedMs()], [60_001, 0]);
});
