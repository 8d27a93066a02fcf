import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../test/sim/clock.ts";
import { LateAttempts } from "../../base/transfer-speed.ts";
import { firstAttemptLimits, onlyAttemptLimits, SnapshotAttempt } from "./snapshot-limits.ts";

const STEP_MS = 500;

/**
 * Downloads until an attempt succeeds. `bytesPerSecond` is called with the time in milliseconds and the attempt number.
 */
async function attemptsFor(sizeBytes: number, bytesPerSecond: (ms: number, attempt: number) => number, isDisk = false) {
  const clock = new SimulatedClock();
  const late = new LateAttempts();
  let limits = firstAttemptLimits(sizeBytes);
  const attempts: { timeoutMs: number; tookMs: number }[] = [];
  while (attempts.length < 10) {
    let [isGivenUp, bytes, tookMs] = [false, 0, 0];
    const attempt = new SnapshotAttempt(clock, limits);
    const { timeoutMs } = limits;
    attempt.meter.setBusy(isDisk);
    for (; bytes < sizeBytes && !isGivenUp && tookMs < timeoutMs; tookMs += STEP_MS) {
      await clock.run(STEP_MS);
      isGivenUp = (tookMs + STEP_MS) % 1000 === 0 && attempt.reasonToEnd() !== undefined;
      const chunk = (bytesPerSecond(tookMs, attempts.length) * STEP_MS) / 1000;
      if (chunk > 0) attempt.meter.received(chunk);
      bytes += chunk;
    }
    attempts.push({ timeoutMs, tookMs });
    attempt.meter.stop();
    if (bytes >= sizeBytes) return attempts;
    limits = attempt.nextLimits(late) ?? assert.fail("the attempt is not repeated");
  }
  return assert.fail("the snapshot is never saved");
}

test("a download that meets its deadline needs one attempt, and a slower one two", async () => {
  assert.deepEqual(await attemptsFor(100e6, () => 2.6e6), [{ timeoutMs: 40_000, tookMs: 38_500 }]);
  assert.equal((await attemptsFor(100e6, () => 2.4e6)).length, 2);
});

test("a slow link loses only the first seconds, and gets a deadline that fits it", async () => {
  const [first, second, ...others] = await attemptsFor(50e6, () => 50e3);
  assert.ok(first!.tookMs <= 6000);
  assert.deepEqual([second!.tookMs, others], [1_000_000, []]);
  assert.ok(second!.timeoutMs <= 1_500_000);
});

test("a link that becomes slow near the end still gets the snapshot", async () => {
  const attempts = await attemptsFor(100e6, (ms, attempt) => (attempt === 0 && ms < 9000 ? 10e6 : 200e3));
  assert.ok(attempts.length <= 3);
});

test("a stall ends an attempt after 30 s, and does not count as a slow link", async () => {
  const [first, second] = await attemptsFor(8e9, (ms, attempt) => (attempt === 0 && ms >= 2000 ? 0 : 100e6));
  assert.deepEqual([first!.tookMs, second!.timeoutMs], [32_000, first!.timeoutMs]);
});

test("a disk that stalls for 45 s in every attempt still gets the snapshot", async () => {
  assert.ok((await attemptsFor(100e6, (ms) => (ms > 1000 && ms < 46_000 ? 0 : 50e6), true)).length <= 7);
});

test("a slow disk gets a longer timeout only after three attempts, based on the fastest of them", async () => {
  const attempts = await attemptsFor(100e6, (_ms, attempt) => (attempt === 1 ? 1e6 : 100e3), true);
  assert.deepEqual(
    attempts.slice(0, 3).map(({ timeoutMs }) => timeoutMs),
    [40_000, 40_000, 40_000],
  );
  assert.ok(attempts[3]!.timeoutMs > 100_000 && attempts[3]!.timeoutMs <= 125_000);
});

test("a failure within the time limits is not retried", () => {
  const attempt = new SnapshotAttempt(new SimulatedClock(), firstAttemptLimits(1e6));
  assert.deepEqual([attempt.reasonToEnd(), attempt.nextLimits(new LateAttempts())], [undefined, undefined]);
});

test("the timeout for a download that cannot be restarted never exceeds the longest timer", () => {
  assert.deepEqual(
    [20e6, 1e12].map((bytes) => onlyAttemptLimits(bytes).timeoutMs),
    [1_600_000, 2 ** 31 - 1],
  );
});
