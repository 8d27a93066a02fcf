import assert from "node:assert/strict";
import { test } from "node:test";
import { clientMemoryLimits, garbageBytes, memoryBudget } from "./memory-budget.ts";

const MIB = 2 ** 20;

test("from 2 GiB of memory on, the budget is constant, except for waiting proposals and the memory limit itself", () => {
  for (const memoryBytes of [2048 * MIB, 65_536 * MIB]) {
    assert.deepEqual(memoryBudget(memoryBytes), {
      backendCacheBytes: 256 * MIB,
      backendBatchBytes: 16 * MIB,
      snapshotBytes: 256 * MIB,
      startReplayBytes: 256 * MIB,
      watchTotalBytes: 256 * MIB,
      catchupBytes: 256 * MIB,
      proposalWindowBytes: 2 * MIB,
      waitingProposalBytes: Math.floor(memoryBytes / 3),
      memoryBytes,
    });
  }
});

test("a running member's budgets are whole numbers of bytes, and total less than half of its memory", () => {
  for (const memoryBytes of [128 * MIB, 500_000_001, 2048 * MIB]) {
    const budget = memoryBudget(memoryBytes);
    const { backendCacheBytes, backendBatchBytes, watchTotalBytes, catchupBytes } = budget;
    const sum = backendCacheBytes + 2 * backendBatchBytes + watchTotalBytes + catchupBytes;
    assert.ok(sum < 0.5 * memoryBytes, `${sum} of ${memoryBytes}`);
    assert.ok(Object.values(budget).every(Number.isInteger));
  }
});

test("the garbage allowance is twice the heap and at least 64 MiB if memory permits, and less in a small or full container", () => {
  const garbage = (memory: number, heap: number): number => garbageBytes(memory * MIB, heap * MIB) / MIB;
  assert.equal(garbage(24_000, 10), 64);
  assert.equal(garbage(24_000, 1000), 2000);
  assert.equal(garbage(512, 20), 64);
  assert.equal(garbage(2048, 400), 496);
  assert.equal(garbage(2048, 900), 128);
  assert.equal(garbage(256, 20), 16);
});

test("requests that are being received may use two thirds of the free memory, however small the heap is", () => {
  const available = { memoryBytes: 512 * MIB, freeBytes: 400 * MIB, heapBytes: 64 * MIB, dataHeapBytes: 0 };
  assert.equal(clientMemoryLimits({ ...available, messageBytesMax: MIB }).arrivingBytesMax?.(100 * MIB), 200 * MIB);
});

test("clients may use the memory and heap that the data leaves free, and the largest requests always fit", () => {
  const limits = (
    available: { free: number; heap: number; leases?: number; message?: number },
    lasting = 0,
  ): number[] => {
    const { lastingBytesMax, transitBytesMax } = clientMemoryLimits({
      memoryBytes: 1024 * MIB,
      freeBytes: available.free * MIB,
      heapBytes: available.heap * MIB,
      dataHeapBytes: (available.leases ?? 0) * MIB,
      messageBytesMax: (available.message ?? 2) * MIB,
    });
    return [lastingBytesMax / MIB, transitBytesMax(lasting * MIB) / MIB];
  };
  assert.deepEqual(limits({ free: 720, heap: 1024 }), [540, 240]);
  assert.deepEqual(limits({ free: 720, heap: 1024 }, 600), [540, 40]);
  assert.deepEqual(limits({ free: 240, heap: 1024 }), [180, 80]);
  assert.deepEqual(limits({ free: 720, heap: 512, leases: 200 }), [190, 156]);
  assert.deepEqual(limits({ free: -50, heap: 512, message: 100 }), [96, 800]);
});
