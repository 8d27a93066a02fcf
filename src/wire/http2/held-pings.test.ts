import assert from "node:assert/strict";
import { test } from "node:test";
import { HandClock } from "../../../test/support/fake-call.ts";
import { HeldPing, HeldPings, isBdpProbe } from "./held-pings.ts";

test("held pings wait one to two periods, and the timer stops when none is waiting", () => {
  const clock = new HandClock();
  const held = new HeldPings(clock);
  const released: string[] = [];
  const holder = (name: string) => ({ release: () => void released.push(name) });
  held.add(holder("a"));
  clock.advance(200);
  held.add(holder("b"));
  clock.advance(50);
  assert.deepEqual(released, [], "b came a moment ago");
  held.add(holder("c"));
  clock.advance(250);
  assert.deepEqual(released, ["a", "b"]);
  clock.advance(250);
  assert.deepEqual(released, ["a", "b", "c"]);
  clock.advance(1000);
  assert.equal(clock.timers, 0);
  held.add(holder("d"));
  clock.advance(250);
  clock.advance(250);
  assert.deepEqual(released, ["a", "b", "c", "d"]);
});

test("a held ping may be sent with other frames after one to two periods, and is sent alone after as long again", () => {
  const clock = new HandClock();
  const periods = (count: number): void => {
    for (let i = 0; i < count; i++) clock.advance(250);
  };
  const sent: string[] = [];
  const ping = new HeldPing(new HeldPings(clock), (opaque) => void sent.push(String.fromCharCode(...opaque)));
  for (const [at, text] of ["a", "b", "c"].entries()) {
    ping.hold(Uint8Array.of(text.charCodeAt(0)));
    assert.equal(ping.mayPiggyback, false);
    periods(2);
    assert.deepEqual([ping.mayPiggyback, sent.length], [true, at]);
    ping.send();
    assert.deepEqual([ping.mayPiggyback, sent.at(-1)], [false, text]);
  }
  ping.hold(Uint8Array.of(100));
  periods(4);
  assert.deepEqual(sent, ["a", "b", "c", "d"]);
  periods(20);
  assert.deepEqual([sent.length, clock.timers], [4, 0]);
});

test("Go's and Java's BDP probes are recognized, and their keepalive pings are not mistaken for probes", () => {
  const isMeasuring = (hex: string): boolean => isBdpProbe(Buffer.from(hex, "hex"));
  assert.deepEqual(["02041010090e0707", "00000000000004d2"].map(isMeasuring), [true, true]);
  assert.deepEqual(["0000000000000000", "000000000000dead", "02041010090e0708"].map(isMeasuring), [
    false,
    false,
    false,
  ]);
});
