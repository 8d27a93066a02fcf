import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_SERVER_CONFIG } from "./default-config.ts";
import { memberConfig } from "./member-config.ts";

const SMALL = { memoryBytes: 256 << 20, heapBytes: 128 << 20 };

test("the page cache takes an eighth of a small container's memory, unless an embedding program sets its size", () => {
  const config = { ...DEFAULT_SERVER_CONFIG, initialCluster: "default=http://127.0.0.1:2380" };
  assert.equal(memberConfig(config, SMALL).backendCacheBytes, 32 << 20);
  assert.equal(memberConfig({ ...config, backendCacheBytes: 1 << 20 }, SMALL).backendCacheBytes, 1 << 20);
});

test("the limits for events and entries shrink if the heap is small compared to the memory", () => {
  const config = { ...DEFAULT_SERVER_CONFIG, initialCluster: "default=http://127.0.0.1:2380" };
  const bounds = (memory: number, heap: number): number[] => {
    const member = memberConfig(config, { memoryBytes: memory * 2 ** 20, heapBytes: heap * 2 ** 20 });
    return [member.watchTotalEvents, member.catchupBytes / 2 ** 20];
  };
  assert.deepEqual(bounds(65_536, 4096), [2 ** 20, 256]);
  assert.deepEqual(bounds(65_536, 128), [2 ** 15, 32]);
  // By default V8 gives the heap half of the memory. The limit that it reports also includes the young generation.
  assert.deepEqual(bounds(256, 320), [2 ** 15, 32]);
});

test("watches get progress notifications at most ten times a second, and every ten minutes by default", () => {
  const intervals = [-1, 0, 0.005, 100, 5000].map(
    (watchProgressNotifyIntervalMs) =>
      memberConfig({ ...DEFAULT_SERVER_CONFIG, watchProgressNotifyIntervalMs }, SMALL).watchProgressNotifyIntervalMs,
  );
  assert.deepEqual(intervals, [600_000, 600_000, 100, 100, 5000]);
});

test("idle clients are pinged at most once a second, and never if the keepalive timeout is 0", () => {
  const interval = (grpcKeepaliveIntervalMs: number, grpcKeepaliveTimeoutMs: number): number =>
    memberConfig({ ...DEFAULT_SERVER_CONFIG, grpcKeepaliveIntervalMs, grpcKeepaliveTimeoutMs }, SMALL)
      .grpcKeepaliveIntervalMs;
  assert.deepEqual([interval(0, 20), interval(0.00003, 20), interval(5000, 20), interval(5000, 0)], [0, 1000, 5000, 0]);
});

test("an explicit --backend-batch-interval is never exceeded", () => {
  const intervals = [0, 10, 5000].map((backendBatchIntervalMs) => {
    const config = memberConfig({ ...DEFAULT_SERVER_CONFIG, backendBatchIntervalMs }, SMALL);
    return `${config.backendBatchIntervalMs} to ${config.backendBatchIntervalMaxMs}`;
  });
  assert.deepEqual(intervals, ["100 to 1000", "10 to 10", "5000 to 5000"]);
});
