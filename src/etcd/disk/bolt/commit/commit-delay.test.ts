import assert from "node:assert/strict";
import { test } from "node:test";
import { put } from "../../../../../test/support/disk-backend.ts";
import { simulation } from "../../../../../test/support/simulated-wal.ts";
import { SILENT_LOGGER } from "../../../../base/io/logger.ts";
import { BoltBackend } from "../backend.ts";

/**
 * Writes a batch every 30 ms, after an earlier stream and a pause. Resolves to the times of the commits, in
 * milliseconds after the first write.
 */
async function commitTimes(load: {
  batches: number;
  keys?: number;
  value?: string;
  intervalMaxMs?: number;
  earlierMs?: number;
  pauseMs?: number;
}) {
  const { batches, keys = 1, value = "v", intervalMaxMs = 1000, earlierMs = 6000, pauseMs = 0 } = load;
  const { clock, disk } = await simulation(1, 0);
  const times: number[] = [];
  const observer = { commit: () => times.push(clock.now()) };
  const options = { fileSystem: disk, clock, logger: SILENT_LOGGER, path: "/data/db", observer };
  const backend = await clock.runUntil(BoltBackend.open({ ...options, batchIntervalMaxMs: intervalMaxMs }));
  for (let ms = 0; ms < earlierMs; ms += 500) {
    put(backend, 0, 1, "earlier");
    await clock.run(500);
  }
  await clock.run(pauseMs);
  times.length = 0;
  const startMs = clock.now();
  for (let i = 0; i < batches; i++) {
    put(backend, i * keys, (i + 1) * keys, value);
    await clock.run(30);
  }
  await clock.run(5000);
  return times.map((ms) => Math.round((ms - startMs) / 10) * 10);
}

test("a commit starts 100 ms after the last write", async () => {
  assert.deepEqual(await commitTimes({ batches: 1 }), [100]);
  assert.deepEqual(await commitTimes({ batches: 11 }), [400]);
});

test("a light, steady stream of writes is committed every second", async () => {
  assert.deepEqual(await commitTimes({ batches: 81 }), [1000, 2020, 2500]);
});

test("the first writes after a start or a pause are committed every 100 ms, as in etcd", async () => {
  assert.deepEqual(await commitTimes({ batches: 10, earlierMs: 0 }), [100, 220, 340]);
  assert.deepEqual(await commitTimes({ batches: 10, earlierMs: 0, pauseMs: 60_000 }), [100, 220, 340]);
  assert.deepEqual(await commitTimes({ batches: 10, pauseMs: 600 }), [100, 220, 340]);
});

test("the longer commit interval applies once a stream of writes has lasted five seconds", async () => {
  const times = await commitTimes({ batches: 250, earlierMs: 0 });
  assert.deepEqual(times.slice(39), [4780, 4900, 5920, 6940, 7570]);
});

test("a thousand writes or a megabyte are committed after 100 ms", async () => {
  assert.deepEqual(await commitTimes({ batches: 8, keys: 250 }), [100, 220]);
  assert.deepEqual(await commitTimes({ batches: 8, value: "v".repeat(300_000) }), [100, 220]);
});

test("without batchIntervalMaxMs, every commit starts after batchIntervalMs", async () => {
  assert.deepEqual(await commitTimes({ batches: 12, intervalMaxMs: 100 }), [100, 220, 340]);
});
