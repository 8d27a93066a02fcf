import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { DEFAULT_KEEPALIVE, type KeepaliveTarget, PingEnforcer, Pinger } from "./keepalive.ts";

class Target implements KeepaliveTarget {
  sawBytes = false;
  wants = true;
  pings = 0;
  timeouts = 0;
  sendKeepalivePing(): void {
    this.pings++;
  }
  onKeepaliveTimeout(): void {
    this.timeouts++;
  }
  wantsKeepalive(): boolean {
    return this.wants;
  }
}

/** Advances the clock one millisecond at a time, because a timer may set the next timer. */
function pass(clock: HandClock, ms: number): void {
  for (let step = 0; step < ms; step++) clock.advance(1);
}

const OPTIONS = { ...DEFAULT_KEEPALIVE, intervalMs: 1000, timeoutMs: 200 };

test("a silent peer is pinged once and considered dead after the timeout", () => {
  const clock = new HandClock();
  const target = new Target();
  new Pinger(clock, target, OPTIONS);
  pass(clock, 999);
  assert.equal(target.pings, 0);
  pass(clock, 1);
  assert.equal(target.pings, 1);
  pass(clock, 199);
  assert.equal(target.timeouts, 0);
  pass(clock, 1);
  assert.equal(target.timeouts, 1);
  pass(clock, 10_000);
  assert.equal(target.pings, 1);
});

test("a timeout of zero gives a pinged peer twenty seconds", () => {
  const clock = new HandClock();
  const target = new Target();
  new Pinger(clock, target, { ...OPTIONS, timeoutMs: 0 });
  pass(clock, 20_999);
  assert.deepEqual([target.pings, target.timeouts], [1, 0]);
  pass(clock, 1);
  assert.equal(target.timeouts, 1);
});

test("a peer that falls silent is pinged after the interval, and at most a quarter of it later", () => {
  for (const lastByteMs of [1, 249, 250, 600, 999]) {
    const clock = new HandClock();
    const target = new Target();
    new Pinger(clock, target, OPTIONS);
    for (let nowMs = 1; nowMs < lastByteMs + 1000; nowMs++) {
      if (nowMs <= lastByteMs) target.sawBytes = true;
      pass(clock, 1);
    }
    assert.equal(target.pings, 0, `last byte after ${lastByteMs} ms`);
    pass(clock, 251);
    assert.equal(target.pings, 1, `last byte after ${lastByteMs} ms`);
  }
});

test("a peer that falls silent after responding to a ping is pinged again on time, however long the timeout is", () => {
  const clock = new HandClock();
  const target = new Target();
  new Pinger(clock, target, { ...OPTIONS, timeoutMs: 5000 });
  pass(clock, 1010);
  target.sawBytes = true;
  pass(clock, 989);
  assert.equal(target.pings, 1);
  pass(clock, 261);
  assert.equal(target.pings, 2);
  pass(clock, 4739);
  assert.equal(target.timeouts, 0);
  pass(clock, 261);
  assert.deepEqual([target.pings, target.timeouts], [2, 1]);
});

test("any received byte counts as a response, and an active peer is not pinged", () => {
  const clock = new HandClock();
  const target = new Target();
  new Pinger(clock, target, OPTIONS);
  pass(clock, 1000);
  target.sawBytes = true;
  pass(clock, 200);
  assert.equal(target.timeouts, 0);
  for (let i = 0; i < 5; i++) {
    target.sawBytes = true;
    pass(clock, 1000);
  }
  assert.equal(target.pings, 1);
});

test("a client sends no pings without calls, or if its interval is zero", () => {
  const clock = new HandClock();
  const target = new Target();
  target.wants = false;
  new Pinger(clock, target, OPTIONS);
  new Pinger(clock, target, { ...OPTIONS, intervalMs: 0 });
  pass(clock, 1000);
  pass(clock, 1000);
  assert.equal(target.pings, 0);
  assert.equal(clock.timers, 1);
});

test("a postponed ping is sent with the next call, and its response is awaited even after that call has ended", () => {
  const clock = new HandClock();
  const target = new Target();
  target.wants = false;
  const pinger = new Pinger(clock, target, OPTIONS);
  const pingsAfter = (ms: number): number => {
    pass(clock, ms);
    pinger.onCall();
    return target.pings;
  };
  assert.equal(pingsAfter(999), 0);
  pass(clock, 1);
  target.sawBytes = true;
  assert.deepEqual([pingsAfter(0), pingsAfter(5000), pingsAfter(199), target.timeouts], [0, 1, 1, 0]);
  pass(clock, 1);
  assert.deepEqual([target.timeouts, clock.timers], [1, 0]);
});

test("a peer is not considered dead if its response arrived while the event loop was blocked", () => {
  const clock = new HandClock();
  const target = new Target();
  new Pinger(clock, target, OPTIONS);
  pass(clock, 1000);
  clock.advance(60_000);
  target.sawBytes = true;
  pass(clock, 200);
  assert.deepEqual([target.pings, target.timeouts], [1, 0]);
});

test("pings at the minimum interval are allowed, and the third early ping is too many", () => {
  const police = new PingEnforcer(DEFAULT_KEEPALIVE);
  let now = 0;
  for (let i = 0; i < 10; i++) assert.ok(police.allows((now += 5000), 1, false));
  assert.ok(police.allows((now += 4499), 1, false));
  assert.ok(police.allows((now += 4499), 1, false));
  assert.equal(police.allows((now += 4499), 1, false), false);
});

test("without calls, pings need two hours between them unless permitted", () => {
  const strict = new PingEnforcer({ ...DEFAULT_KEEPALIVE, permitWithoutStream: false });
  const outcomes = [0, 10_000, 20_000, 30_000].map((now) => strict.allows(now, 0, false));
  assert.deepEqual(outcomes, [true, true, true, false]);
  const lenient = new PingEnforcer(DEFAULT_KEEPALIVE);
  for (let now = 0; now < 100_000; now += 5000) assert.ok(lenient.allows(now, 0, false));
});

test("pings that keep the interval are allowed in spite of jitter and delays, with or without calls", () => {
  for (const streams of [0, 1]) {
    const police = new PingEnforcer(DEFAULT_KEEPALIVE);
    let now = 0;
    for (let i = 0; i < 10; i++)
      for (const sinceMs of [5030, 4990, 4990, 4990, 9000, 1000])
        assert.ok(police.allows((now += sinceMs), streams, false));
  }
});

test("frames sent to the client excuse its pings and clear its strikes", () => {
  const police = new PingEnforcer(DEFAULT_KEEPALIVE);
  for (let i = 0; i < 100; i++) {
    assert.ok(police.allows(i, 1, false));
    assert.ok(police.allows(i, 1, false));
    assert.ok(police.allows(i, 1, true));
  }
});
