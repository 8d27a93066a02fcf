import assert from "node:assert/strict";
import { test } from "node:test";
import { NO_VITALS, PLAIN_FACTS } from "./health-report.ts";
import { LinkMeter } from "./link-meter.ts";
import { VitalsMeter } from "./vitals-meter.ts";

/** For 4 s, every sample is punctual, and every write and round trip takes 150 ms. */
function measured(waitShare: number) {
  const [vitalsMeter, linkMeter] = [new VitalsMeter(100), new LinkMeter(1n, 100)];
  return Array.from({ length: 40 }, (_, at) => {
    const nowMs = 1000 + 100 * at;
    const cpu = { waitMs: waitShare * nowMs, ranMs: 0.1 * nowMs, limit: 1 };
    const vitals = vitalsMeter.sample({ nowMs, cpu, logStallMs: 0, logSyncMs: 150, databaseStallMs: 0 });
    const echo = { silentMs: 0, upMs: 0, delayMs: 0, slowSamples: 0, slowSpells: 0, echoMs: nowMs - 150, heldMs: 0 };
    const links = new Map([[1n, echo]]);
    linkMeter.received({ sentMs: nowMs, periodMs: 100, facts: PLAIN_FACTS, vitals: NO_VITALS, links }, nowMs);
    return { ...vitals, ...linkMeter.sample({ nowMs, ownDelay: vitalsMeter.ownDelay, activeSinceMs: 0 }) };
  }).at(-1)!;
}

test("time spent waiting for the CPU is neither a slow link nor a slow disk, even if no timer is late", () => {
  const [free, throttled] = [measured(0), measured(0.9)];
  assert.deepEqual([free.slowSamples, free.logUsualMs], [2 ** 20 - 1, 150]);
  assert.deepEqual([throttled.slowSamples, Math.round(throttled.logUsualMs)], [0, 15]);
});

test("waiting for the CPU does not make a member's link or disk look faster to its peers", () => {
  const { delayMs, logMeanMs, logPeakMs } = measured(0.9);
  assert.deepEqual([delayMs, logMeanMs, logPeakMs], [150, 150, 150]);
});
