import assert from "node:assert/strict";
import { test } from "node:test";
import { retryDelayMs, type Transient, transientResponse } from "./back-off.ts";

/** Returns all retry delays until the request is given up, assuming that attempts take no time. */
function delays(transient: Transient, { patienceMs = 120_000, hasResponded = true, random = 0 } = {}): number[] {
  const all: number[] = [];
  for (let elapsedMs = 0; ; elapsedMs += all.at(-1)!) {
    const ms = retryDelayMs(transient, { failures: all.length + 1, elapsedMs, patienceMs, hasResponded }, random);
    if (ms === undefined) return all;
    all.push(ms);
  }
}

test("retry delays double up to a limit, have jitter, and add up to at most patienceMs", () => {
  const shortest = delays({ kind: "busy" });
  assert.deepEqual(shortest.slice(0, 9), [100, 200, 400, 800, 1600, 3200, 6400, 7500, 7500]);
  assert.equal(
    shortest.reduce((sum, ms) => sum + ms),
    117_700,
  );
  assert.deepEqual(delays({ kind: "busy" }, { random: 0.5 }).slice(0, 3), [150, 300, 600]);
});

test("a store that has never responded gets long retries only if it reports that it is busy", () => {
  const hasResponded = false;
  assert.deepEqual(delays({ kind: "unreachable" }, { hasResponded }), [100, 200]);
  assert.deepEqual(delays({ kind: "credentials" }, { hasResponded }), []);
  assert.deepEqual(delays({ kind: "busy" }, { hasResponded }), delays({ kind: "busy" }));
  for (const kind of ["unreachable", "credentials"] as const)
    assert.deepEqual(delays({ kind }), delays({ kind: "busy" }));
});

test("a retry never comes before Retry-After, and is given up if it would come after patienceMs", () => {
  assert.deepEqual(delays({ kind: "busy", retryAfterMs: 50_000 }), [50_000, 50_000]);
  assert.deepEqual(delays({ kind: "busy", retryAfterMs: 121_000 }), []);
  assert.deepEqual(delays({ kind: "busy", retryAfterMs: 2000 }, { patienceMs: 0 }), []);
  assert.deepEqual(delays({ kind: "busy" }, { patienceMs: 0 }), [100, 200]);
});

test("Retry-After is read as seconds or as a date", () => {
  const read = (retryAfter?: string) => transientResponse({ status: 503, isFromStore: false, retryAfter });
  assert.deepEqual(read("7"), { kind: "busy", retryAfterMs: 7000 });
  assert.ok(read(new Date(Date.now() + 3_600_000).toUTCString())!.retryAfterMs! > 3_000_000);
  for (const other of [undefined, "soon"])
    assert.deepEqual(read(other), { kind: "unreachable", retryAfterMs: undefined });
});
