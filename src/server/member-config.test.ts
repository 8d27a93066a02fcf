import assert from "node:assert/strict";
import { test } from "node:test";
import { DEFAULT_SERVER_CONFIG } from "./default-config.ts";
import { memberConfig } from "./member-config.ts";

test("in a small container pages of the database take an eighth of its memory, and what an embedding program says where it says so", () => {
  const config = { ...DEFAULT_SERVER_CONFIG, initialCluster: "default=http://127.0.0.1:2380" };
  assert.equal(memberConfig(config, 256 << 20).backendCacheBytes, 32 << 20);
  assert.equal(memberConfig({ ...config, backendCacheBytes: 1 << 20 }, 256 << 20).backendCacheBytes, 1 << 20);
});

test("watches are told of progress ten times a second at most, and every ten minutes without a setting", () => {
  const intervals = [-1, 0, 0.005, 100, 5000].map(
    (watchProgressNotifyIntervalMs) =>
      memberConfig({ ...DEFAULT_SERVER_CONFIG, watchProgressNotifyIntervalMs }, 1 << 30).watchProgressNotifyIntervalMs,
  );
  assert.deepEqual(intervals, [600_000, 600_000, 100, 100, 5000]);
});

test("silent clients are pinged once a second at most, and not at all without a timeout for their answer", () => {
  const interval = (grpcKeepaliveIntervalMs: number, grpcKeepaliveTimeoutMs: number): number =>
    memberConfig({ ...DEFAULT_SERVER_CONFIG, grpcKeepaliveIntervalMs, grpcKeepaliveTimeoutMs }, 1 << 30)
      .grpcKeepaliveIntervalMs;
  assert.deepEqual([interval(0, 20), interval(0.00003, 20), interval(5000, 20), interval(5000, 0)], [0, 1000, 5000, 0]);
});
