import assert from "node:assert/strict";
import { test } from "node:test";
import { PeerMetrics } from "./peer-metrics.ts";

test("senders that invent an ID for each message fill neither memory nor the metrics page", () => {
  const metrics = new PeerMetrics();
  metrics.of(7n).receivedBytes += 1;
  for (let id = 1000n; id < 6000n; id++) metrics.of(id).receivedBytes += 1;
  metrics.of(7n).receivedBytes += 1;
  assert.equal(metrics.peers.size, 1000);
  assert.equal(metrics.peers.get(7n)?.receivedBytes, 2);
});
