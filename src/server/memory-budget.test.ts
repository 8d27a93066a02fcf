import assert from "node:assert/strict";
import { test } from "node:test";
import { clientMemoryLimits, garbageBytes, memoryBudget } from "./memory-budget.ts";

const MIB = 2 ** 20;

test("from 2 GiB on, a member keeps the same, but for the entries around a snapshot and a single response", () => {
  for (const memoryBytes of [2048 * MIB, 65_536 * MIB]) {
    assert.deepEqual(memoryBudget(memoryBytes), {
      backendCacheBytes: 256 * MIB,
      backendBatchBytes: 16 * MIB,
      snapshotBytes: 256 * MIB,
      startReplayBytes: 256 * MIB,
      watchTotalBytes: 256 * MIB,
      catchupBytes: 256 * MIB,
      proposalWindowBytes: 2 * MIB,
      waitingProposalBytes: 320 * MIB,
      memoryBytes,
    });
  }
});

test("what a running member keeps is less than half of its memory, in whole bytes", () => {
  for (const memoryBytes of [128 * MIB, 500_000_001, 2048 * MIB]) {
    const budget = memoryBudget(memoryBytes);
    const { backendCacheBytes, backendBatchBytes, watchTotalBytes, catchupBytes } = budget;
    const sum = backendCacheBytes + 2 * backendBatchBytes + watchTotalBytes + catchupBytes;
    assert.ok(sum < 0.5 * memoryBytes, `${sum} of ${memoryBytes}`);
    assert.ok(Object.values(budget).every(Number.isInteger));
  }
});

test("garbage may be twice the heap and 64 MiB where there is room, and less in a small or full container", () => {
  const garbage = (memory: number, heap: number): number => garbageBytes(memory * MIB, heap * MIB) / MIB;
  assert.equal(garbage(24_000, 10), 64);
  assert.equal(garbage(24_000, 1000), 2000);
  assert.equal(garbage(512, 20), 64);
  assert.equal(garbage(2048, 400), 496);
  assert.equal(garbage(2048, 900), 128);
  assert.equal(garbage(256, 20), 16);
});

test("clients get a quarter of the memory, at most half of the heap, and room for the largest requests", () => {
  const limit = (memory: number, heap: number, message: number): number =>
    clientMemoryLimits({ memoryBytes: memory * MIB, heapBytes: heap * MIB, messageBytesMax: message * MIB }).bytesMax /
    MIB;
  assert.deepEqual([limit(1024, 512, 2), limit(24_000, 4096, 2), limit(1024, 512, 100)], [256, 2048, 800]);
});
