import assert from "node:assert/strict";
import { test } from "node:test";
import { LateAttempts } from "../../../base/transfer-speed.ts";
import { UNUSED_BUDGET } from "../../../recovery/rules/markers.ts";
import {
  afterTransfer,
  catchUpCost,
  charged,
  HASH,
  repaid,
  SNAPSHOT,
  waitMs,
  withSnapshotClosed,
} from "./source-budget.ts";

const BYTES = 2e9;

test("routine work is throttled before needed work, and both debts decrease over time", () => {
  const budget = { ...UNUSED_BUDGET, reads: 2.5 };
  assert.deepEqual([waitMs(budget, HASH, BYTES, "needed"), waitMs(budget, HASH, BYTES, "routine")], [0, 500_000]);
  assert.equal(waitMs(repaid(budget, { nowMs: 500_000, databaseBytes: BYTES }), HASH, BYTES, "routine"), 0);
});

test("a snapshot is charged up to its deadline unless it closes earlier, and does not delay a hash", () => {
  const open = charged(UNUSED_BUDGET, SNAPSHOT, BYTES);
  const wait = (closedMs: number, work = SNAPSHOT): number =>
    waitMs(withSnapshotClosed(open, closedMs), work, BYTES, "needed");
  assert.deepEqual([wait(10_000), wait(205_000), wait(1e9), wait(1e9, HASH)], [0, 955_000, 955_000, 0]);
});

test("a slow link extends the deadline step by step, a stall does not, and a fast snapshot shortens it again", () => {
  const slow = { totalBytes: BYTES, receivedBytes: 5e6, elapsedMs: 5000, linkMs: 4900, pauseMsMax: 10, freezeMsMax: 0 };
  const after = (changes: Partial<typeof slow>, end: "complete" | "late" | "failed", slowness = 1): number =>
    afterTransfer({ ...UNUSED_BUDGET, slowness }, { ...slow, ...changes }, end, new LateAttempts()).slowness;
  assert.equal(after({}, "late"), 8);
  assert.equal(after({}, "failed"), 1);
  assert.equal(after({ linkMs: 100 }, "late"), 1);
  assert.equal(after({ elapsedMs: 15_000, linkMs: 15_000, pauseMsMax: 10_000 }, "late"), 1);
  assert.equal(after({ pauseMsMax: 4000 }, "late"), 1.5);
  assert.equal(after({ receivedBytes: BYTES, elapsedMs: 20_000 }, "complete", 30), 1);
});

test("catchUpCost() prefers a snapshot where bench/follow-costs.ts finds it cheaper, and later for a larger database", () => {
  const prefers = (revisions: number, databaseBytes: number, isStockEtcd = true): boolean => {
    const usedBytes = { source: databaseBytes, copy: databaseBytes };
    return catchUpCost({ revisions, revisionBytes: 1400, databaseBytes, usedBytes, isStockEtcd }).prefersSnapshot;
  };
  assert.deepEqual([prefers(10_000, 83e6), prefers(20_000, 83e6)], [false, true]);
  assert.deepEqual([prefers(60_000, 2e9), prefers(100_000, 2e9)], [false, true]);
  assert.deepEqual([prefers(10_000, 1e6), prefers(60_000, 83e6, false)], [false, false]);
});
