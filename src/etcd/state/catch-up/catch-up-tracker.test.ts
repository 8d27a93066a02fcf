import assert from "node:assert/strict";
import { test } from "node:test";
import { catchUpText } from "../../../base/catch-up.ts";
import { type CatchUpSample, CatchUpTracker } from "./catch-up-tracker.ts";

/** Returns the commit index at a given second. The cluster commits 500 entries per second. */
const commitAt = (second: number): number => 100_000 + 500 * second;

/** Runs a tracker for `seconds` seconds. Returns its events as text, each prefixed with its second. */
function eventsOf(seconds: number, sampleAt: (second: number) => Partial<CatchUpSample>): string[] {
  const tracker = new CatchUpTracker();
  return Array.from({ length: seconds }).flatMap((_, second) => {
    const usual = { atMs: second * 1000, commitIndex: commitAt(second), index: undefined, isConnected: true };
    const event = tracker.step({ ...usual, ...sampleAt(second) });
    if (event === undefined) return [];
    if (event.kind === "level") return `${second}: level`;
    return `${second}: ${event.kind === "warning" ? `${event.problem}: ` : ""}${catchUpText(event.catchUp)}`;
  });
}

/** Simulates a transfer of 800 MB at 20 MB/s. */
function transferOf(startSecond: number, second: number): CatchUpSample["transfer"] {
  const bytes = Math.min(800e6, 20e6 * (second - startSecond));
  return { startMs: startSecond * 1000, bytes, totalBytes: 800e6, isComplete: bytes === 800e6 };
}

test("a follower that stays up to 5 s behind is not reported, and one that is further behind is", () => {
  const lagging = (lag: number): string[] => eventsOf(7, (second) => ({ index: commitAt(second) - lag }));
  assert.deepEqual(lagging(2500), []);
  assert.deepEqual(lagging(2501), ["5: 2501 entries behind"]);
});

test("a member that is disconnected, or whose position is unknown, is not reported", () => {
  assert.deepEqual(
    eventsOf(100, () => ({ index: 1, isConnected: false })),
    [],
  );
  assert.deepEqual(
    eventsOf(100, () => ({})),
    [],
  );
});

test("the estimated time left accounts for entries that are committed in the meantime", () => {
  const events = eventsOf(100, (second) => ({
    isConnected: second >= 20,
    index: Math.min(commitAt(second), commitAt(0) + 1000 * Math.max(0, second - 20)),
  }));
  assert.deepEqual(events, [
    "20: 10000 entries behind",
    "30: 5000 entries behind, 1000 entries/s, about 10s left",
    "39: level",
  ]);
});

test("a member whose lag does not shrink is reported every minute as slow or stalled", () => {
  const taking = (rate: number): string[] => eventsOf(100, (second) => ({ index: 50_000 + rate * second })).slice(3);
  assert.deepEqual(taking(400), [
    "35: slow: 53500 entries behind, 400 entries/s",
    "95: slow: 59500 entries behind, 400 entries/s",
  ]);
  assert.match(taking(0)[0]!, /^35: stalled: /);
  assert.doesNotMatch(taking(510).join(), /slow|stalled/);
});

test("a snapshot is received, installed and followed by entries, and a long installation is not a stall", () => {
  const events = eventsOf(200, (second) =>
    second < 45
      ? { transfer: transferOf(0, second) }
      : { index: Math.min(commitAt(second), commitAt(0) + 2500 * Math.max(0, second - 85)) },
  );
  assert.deepEqual(events.slice(0, 2), [
    "0: receiving the database, 0 B of 800 MB (0%)",
    "10: receiving the database, 200 MB of 800 MB (25%), 20 MB/s, about 30s left",
  ]);
  assert.deepEqual(events.slice(7), [
    "70: installing the database",
    "80: installing the database",
    "90: 32500 entries behind, 2500 entries/s, about 17s left",
    "100: 12500 entries behind, 2500 entries/s, about 7s left",
    "106: level",
  ]);
});

test("a transfer without progress is a stall, and a database of unknown size has no time estimate", () => {
  const events = eventsOf(45, (second) => ({
    transfer: { startMs: 0, bytes: 1e6 * Math.min(second, 10), totalBytes: undefined, isComplete: false },
  }));
  assert.equal(events[1], "10: receiving the database, 10 MB, 1.0 MB/s");
  assert.equal(events.at(-1), "40: stalled: receiving the database, 10 MB, 0 B/s");
});

test("a third snapshot causes a warning, even across member restarts, until entry replication resumes", () => {
  const events = eventsOf(200, (second) =>
    second < 150
      ? { isConnected: second % 50 < 45, transfer: transferOf(second - (second % 50), second) }
      : { index: commitAt(100) + 1000 * (second - 150) },
  );
  assert.match(events.find((event) => event.includes("snapshots"))!, /^100: snapshots: receiving/);
  assert.match(events.at(-2)!, /^\d+: \d+ entries behind, 1000 entries\/s, about/);
});
