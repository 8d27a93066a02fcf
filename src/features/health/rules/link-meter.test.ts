import assert from "node:assert/strict";
import { test } from "node:test";
import { type Link, NO_VITALS, PLAIN_FACTS } from "./health-report.ts";
import { LinkMeter } from "./link-meter.ts";

const UP: Link = { silentMs: 0, upMs: 0, delayMs: 0, slowSamples: 0, slowSpells: 0, echoMs: 0, heldMs: 0 };

/** Returns the slow samples, the newest last, of a link on which round trips complete at these intervals. */
function slowSamplesAfter(intervalsMs: readonly number[]): string {
  const meter = new LinkMeter(1n, 100);
  const ownDelay = { lateMs: 0, waitMs: 0, waitShareMax: 0 };
  let nowMs = 1000;
  let link = UP;
  for (const intervalMs of intervalsMs) {
    const links = new Map([[1n, { ...UP, echoMs: nowMs, heldMs: 99 }]]);
    const endMs = nowMs + intervalMs;
    while (nowMs < endMs) {
      nowMs += 100;
      if (nowMs === endMs)
        meter.received({ sentMs: nowMs, periodMs: 100, facts: PLAIN_FACTS, vitals: NO_VITALS, links }, nowMs);
      link = meter.sample({ nowMs, ownDelay, activeSinceMs: 0 });
    }
  }
  return link.slowSamples.toString(2);
}

test("a wait for retransmissions is slow for as long as it lasts", () => {
  assert.equal(slowSamplesAfter([100, 700, 100]), "1111110");
});

test("an outage of any length is one slow sample, and the earlier samples are kept", () => {
  for (const outageMs of [1100, 1500, 60_000])
    assert.equal(slowSamplesAfter([100, 300, 100, outageMs, 100, outageMs, 100]), "1101010");
});

test("a gap ends a link's uptime even if the member took few samples during it", () => {
  const meter = new LinkMeter(1n, 100);
  const ownDelay = { lateMs: 0, waitMs: 0, waitShareMax: 0 };
  const upMsAt = (nowMs: number, isHeard: boolean): number => {
    const links = new Map([[1n, { ...UP, echoMs: nowMs - 1 }]]);
    if (isHeard) meter.received({ sentMs: nowMs, periodMs: 100, facts: PLAIN_FACTS, vitals: NO_VITALS, links }, nowMs);
    return meter.sample({ nowMs, ownDelay, activeSinceMs: 0 }).upMs;
  };
  assert.deepEqual([upMsAt(1000, true), upMsAt(1100, true), upMsAt(1400, false)], [100, 200, 300]);
  assert.deepEqual([upMsAt(1900, false), upMsAt(2000, true), upMsAt(2100, true)], [100, 100, 200]);
  assert.equal(upMsAt(3000, true), 100);
});
