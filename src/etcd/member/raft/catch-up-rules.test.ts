import assert from "node:assert/strict";
import { test } from "node:test";
import { bytesAfterSegmentOf, type RetentionFacts, segmentsToKeep } from "./catch-up-rules.ts";

/** Ten segments of 100 bytes, with the entries 0 to 999, 1000 to 1999, and so on. */
const segments = Array.from({ length: 10 }, (_, i) => ({ path: `${i}`, sequence: i, index: 1000 * i, bytes: 100 }));

function kept(facts: Partial<RetentionFacts>): number {
  return segmentsToKeep({
    segments,
    segmentsMin: 2,
    neededIndex: 0,
    lastIndex: 9500,
    catchupEntries: 10,
    databaseBytes: 10_000,
    freeDiskBytes: Number.POSITIVE_INFINITY,
    segmentBytes: 100,
    ...facts,
  });
}

test("segments are kept from the one with the lagging member's last entry on, and never fewer than --max-wals", () => {
  assert.deepEqual(
    [0, 2999, 3000, 9400].map((neededIndex) => kept({ neededIndex })),
    [10, 8, 7, 2],
  );
  assert.equal(kept({ segmentsMin: 20 }), 10);
});

test("a segment is removed once the log after it exceeds both the database size and --snapshot-catchup-entries", () => {
  assert.deepEqual(
    [0, 399, 400].map((databaseBytes) => kept({ databaseBytes })),
    [2, 5, 6],
  );
  assert.deepEqual(
    [3500, 3501].map((catchupEntries) => kept({ databaseBytes: 0, catchupEntries })),
    [4, 5],
  );
});

test("segments are removed until the disk has space for a second database and three segments", () => {
  assert.deepEqual(
    [10_300, 10_299, 10_000, 0].map((freeDiskBytes) => kept({ freeDiskBytes })),
    [10, 9, 7, 2],
  );
});

test("bytesAfterSegmentOf() excludes the preallocated last segment, and returns undefined for a purged entry", () => {
  assert.deepEqual(
    [999, 1000, 7999, 8000, 9400].map((index) => bytesAfterSegmentOf(segments.slice(1), index)),
    [undefined, 700, 100, 0, 0],
  );
});
