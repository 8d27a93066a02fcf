import assert from "node:assert/strict";
import { test } from "node:test";
import { type Buckets, parseMetrics } from "../../doctor/metrics.ts";
import type { Survey } from "../../doctor/survey.ts";
import { percentileMs, samplesOf } from "./samples.ts";

const buckets = (...counts: number[]): Buckets =>
  counts.map((count, i) => ({ bound: [0.01, 0.02, Infinity][i]!, count }));
const before = buckets(1000, 1000, 1000);

test("percentileMs() interpolates among the new observations only", () => {
  assert.equal(percentileMs({ before, after: buckets(1090, 1100, 1100) }, 0.99), 19);
  assert.equal(percentileMs({ before, after: buckets(1000, 1000, 1001) }, 0.99), 20);
});

test("samplesOf() breaks the lines, and averages no rate, over time that was not measured", () => {
  const survey = (atMs: number): Survey => {
    const metrics = { ok: true, value: parseMetrics(`grpc_server_started_total ${atMs}`) };
    return { atMs, members: [{ id: "1", endpoint: { metrics } }] } as unknown as Survey;
  };
  const rates = ({ startMs, endMs }: Record<"startMs" | "endMs", number>): unknown[] =>
    samplesOf({ before: survey(0), after: survey(endMs) }, startMs).map(({ members }) => members[1]?.requestsPerSecond);
  assert.deepEqual(rates({ startMs: 2000, endMs: 14_000 }), [1000]);
  assert.deepEqual(rates({ startMs: 60_000, endMs: 60_100 }), [undefined, null]);
  assert.deepEqual(rates({ startMs: 2000, endMs: 60_000 }), [undefined, null]);
});

test("percentileMs() returns null for an idle, restarted or unresponsive member", () => {
  for (const after of [before, buckets(5, 5, 5), buckets()]) assert.equal(percentileMs({ before, after }, 0.99), null);
});
