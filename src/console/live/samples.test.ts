import assert from "node:assert/strict";
import { test } from "node:test";
import type { Buckets } from "../../doctor/metrics.ts";
import { percentileMs } from "./samples.ts";

const buckets = (...counts: number[]): Buckets =>
  counts.map((count, i) => ({ bound: [0.01, 0.02, Infinity][i]!, count }));
const before = buckets(1000, 1000, 1000);

test("percentileMs() interpolates among the new observations only", () => {
  assert.equal(percentileMs({ before, after: buckets(1090, 1100, 1100) }, 0.99), 19);
  assert.equal(percentileMs({ before, after: buckets(1000, 1000, 1001) }, 0.99), 20);
});

test("percentileMs() returns null for an idle, restarted or unresponsive member", () => {
  for (const after of [before, buckets(5, 5, 5), buckets()]) assert.equal(percentileMs({ before, after }, 0.99), null);
});
