import assert from "node:assert/strict";
import { test } from "node:test";
import { SimulatedClock } from "../../../test/sim/clock.ts";
import { SharedTicks } from "./shared-ticks.ts";

test("timers that were set at different times share their wake-ups, and keep their periods", async (t) => {
  const clock = new SimulatedClock();
  await clock.run(7);
  const wakeUps = t.mock.method(clock, "setTimer").mock;
  const ticks = new SharedTicks(clock);
  const periodsMs = [100, 100, 400, 500, 1000, 2000];
  const times = periodsMs.map((): number[] => []);
  for (const [i, periodMs] of periodsMs.entries()) {
    const setMs = clock.now();
    ticks.repeat(periodMs, () => times[i]!.push(clock.now() - setMs));
    await clock.run(33);
  }
  wakeUps.resetCalls();
  await clock.run(10_000);
  assert.ok(wakeUps.callCount() <= 100, `${wakeUps.callCount()}`);
  for (const [i, periodMs] of periodsMs.entries()) {
    const [first, ...rest] = times[i]!;
    assert.ok(Math.abs(first! - periodMs) <= 50 && rest.length >= 10_000 / periodMs - 2);
    assert.ok(rest.every((timeMs, at) => timeMs === first! + (at + 1) * periodMs));
  }
});

test("a timer that is cancelled in a shared wake-up is not called, and the last one leaves no timer behind", async (t) => {
  const clock = new SimulatedClock();
  const wakeUps = t.mock.method(clock, "setTimer").mock;
  const ticks = new SharedTicks(clock);
  const calls: string[] = [];
  const first = ticks.repeat(100, () => {
    calls.push("first");
    first.cancel();
    second.cancel();
  });
  const second = ticks.repeat(100, () => calls.push("second"));
  await clock.run(1000);
  assert.deepEqual([calls, wakeUps.callCount()], [["first"], 2]);
});

test("a callback that throws stops no timer, and missed periods are skipped", () => {
  let nowMs = 0;
  const pending: { dueMs: number; callback: () => void }[] = [];
  const ticks = new SharedTicks({
    now: () => nowMs,
    setTimer(delayMs, callback) {
      pending.push({ dueMs: nowMs + delayMs, callback });
      return { cancel: () => undefined };
    },
  });
  ticks.repeat(100, () => assert.fail("broken"));
  nowMs = 350;
  assert.throws(pending.shift()!.callback, /broken/);
  assert.deepEqual(
    pending.map(({ dueMs }) => dueMs),
    [400],
  );
});
