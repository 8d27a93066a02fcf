import assert from "node:assert/strict";
import { test } from "node:test";
import { decodeReport, encodeReport, type HealthReport, NO_VITALS, PLAIN_FACTS } from "./health-report.ts";

const LINK = {
  silentMs: 100,
  upMs: 200,
  delayMs: 1.5,
  slowSamples: 0b101,
  slowSpells: 2,
  echoMs: 1e9 + 0.1,
  heldMs: 7,
};
const REPORT: HealthReport = {
  sentMs: 2e9 + 0.1,
  periodMs: 100,
  facts: { ...PLAIN_FACTS, disk: "outvoted", isResting: true, hasLeader: false },
  vitals: { ...NO_VITALS, logStallMs: 1200, cpuUseShare: 0.25 },
  links: new Map([[2n ** 64n - 1n, LINK]]),
};

test("a report survives its encoding, also with bytes that a later release has appended", () => {
  assert.deepEqual(decodeReport(encodeReport(REPORT)), REPORT);
  assert.deepEqual(decodeReport(Uint8Array.of(0, ...encodeReport(REPORT), 9).subarray(1)), REPORT);
});

test("decodeReport() ignores truncated reports, other formats and impossible numbers", () => {
  const bytes = encodeReport(REPORT);
  for (let length = 0; length < bytes.length; length++)
    assert.equal(decodeReport(bytes.subarray(0, length)), undefined);
  assert.equal(decodeReport(bytes.with(0, 2)), undefined);
  for (const sentMs of [-1, Number.NaN, Number.POSITIVE_INFINITY])
    assert.equal(decodeReport(encodeReport({ ...REPORT, sentMs })), undefined);
});
