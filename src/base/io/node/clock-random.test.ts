import assert from "node:assert/strict";
import { describe, it } from "node:test";
import { sleep, yieldTurn } from "../clock.ts";
import { NodeClock } from "./clock.ts";
import { NodeRandom } from "./random.ts";

describe("NodeClock", () => {
  it("fires timers once or repeatedly until cancelled, and runs nextTurn() callbacks asynchronously", async () => {
    const clock = new NodeClock();
    const before = clock.now();
    let cancelled = 0;
    let repeated = 0;
    clock.setTimer(1, () => cancelled++).cancel();
    const never = clock.setTimer(2 ** 31 + 10, () => cancelled++);
    await new Promise<void>((resolve) => {
      const timer = clock.setRepeating(1, () => {
        if (++repeated === 3) {
          timer.cancel();
          resolve();
        }
      });
    });
    await sleep(clock, 5);
    await yieldTurn(clock);
    never.cancel();
    assert.equal(cancelled, 0);
    assert.equal(repeated, 3);
    assert.ok(clock.now() > before);
    assert.ok(clock.wallNow() > 1.6e12);
  });
});

describe("NodeClock's repeating timers", () => {
  it("do not drift while the event loop is busy, and skip missed periods", async (t) => {
    let nowMs = 0;
    const hrtime = (): [number, number] => [0, nowMs * 1e6];
    t.mock.method(process, "hrtime", hrtime as NodeJS.HRTime);
    t.mock.timers.enable({ apis: ["setTimeout"] });
    // clock.ts captures the timer functions when it loads, so import a fresh copy after mocking them.
    const url = `${import.meta.url.replace("-random.test", "")}?again`;
    const { NodeClock } = (await import(url)) as typeof import("./clock.ts");
    /** Simulates one event-loop iteration that takes `ms`. */
    const turn = (ms: number): void => {
      nowMs += ms;
      t.mock.timers.tick(ms);
    };
    let calls = 0;
    const timer = new NodeClock().setRepeating(10, () => calls++);
    for (let i = 0; i < 100; i++) turn(7);
    assert.equal(calls, 70, "one in each period of 700 ms");
    turn(205);
    assert.equal(calls, 71, "what a stall of 205 ms covered is not made up for");
    turn(5);
    assert.equal(calls, 72, "the next one comes when its period begins");
    timer.cancel();
    turn(100);
    assert.equal(calls, 72);
  });

  it("support a period above setTimeout's maximum, even if setTimeout fires early", async (t) => {
    const dayMs = 86_400_000;
    let nowMs = 0;
    let next = { dueMs: 0, callback: (): void => undefined };
    t.mock.method(process, "hrtime", (() => [0, nowMs * 1e6]) as NodeJS.HRTime);
    // Mimics Node's setTimeout, which counts whole milliseconds, and uses 1 ms for a delay above its maximum.
    t.mock.method(globalThis, "setTimeout", (callback: () => void, delayMs: number) => {
      next = { dueMs: nowMs + (delayMs > 2 ** 31 - 1 ? 1 : delayMs - 0.5), callback };
    });
    const url = `${import.meta.url.replace("-random.test", "")}?monthly`;
    const { NodeClock } = (await import(url)) as typeof import("./clock.ts");
    const days: number[] = [];
    new NodeClock().setRepeating(30 * dayMs, () => days.push(Math.round(nowMs / dayMs)));
    while (days.length < 4) {
      nowMs = next.dueMs;
      next.callback();
    }
    assert.deepEqual(days, [30, 60, 90, 120]);
  });
});

describe("NodeRandom", () => {
  it("returns integers below any bound up to 2^48, and covers all values below a small bound", () => {
    const random = new NodeRandom();
    const seen = new Set<number>();
    for (let i = 0; i < 3000; i++) {
      const value = random.integer(7);
      assert.ok(Number.isInteger(value) && value >= 0 && value < 7);
      seen.add(value);
    }
    assert.equal(seen.size, 7);
    assert.equal(random.integer(1), 0);
    assert.ok(random.integer(2 ** 48) < 2 ** 48);
    assert.throws(() => random.integer(0));
    assert.notEqual(random.u64(), random.u64());
    assert.equal(random.bytes(33).length, 33);
    assert.notDeepEqual(random.bytes(16), random.bytes(16));
  });
});
