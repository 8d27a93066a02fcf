import assert from "node:assert/strict";
import { test } from "node:test";
import { RefusalProbe, type Verdict } from "./refusal-probe.ts";

/**
 * One letter per event: r is a refused call that the client retries here, g one that it does not, and c one that it had
 * cancelled. A dot is a PING round trip, and a question mark an inconclusive one.
 */
const CASES: [name: string, events: string, verdict: Verdict][] = [
  ["a pinned client is served once six calls have come back", "rrrrrr", "stays"],
  ["fewer prove nothing", "rrrrr.....", "unknown"],
  ["two calls that are gone after three round trips", "gg...", "leaves"],
  ["two round trips are not enough", "gggggg..", "unknown"],
  ["only round trips after a refusal count for it", "g..g..", "unknown"],
  ["an inconclusive round trip decides nothing", "gg..???", "unknown"],
  ["but it counts if a conclusive one follows", "gg??.", "leaves"],
  ["one call that is gone is not enough", "g.....", "unknown"],
  ["cancelled calls are not gone", "cccg...", "unknown"],
  ["a client with three endpoints", "ggrggrgg...", "leaves"],
  ["a client with two endpoints", "rgrgrgr...", "leaves"],
  ["a few lost calls among many that came back", "grg..rrrrrr...", "unknown"],
  ["the refusals end if there is no clear result", `g..${"r".repeat(2000)}...`, "stays"],
];

for (const [name, events, verdict] of CASES) {
  test(`RefusalProbe: ${name}`, () => {
    const probe = new RefusalProbe();
    for (const [id, event] of events.split("").entries()) {
      if (event === "." || event === "?") {
        probe.onPingSent();
        probe.onPingAck(event === ".");
        continue;
      }
      const refusal = probe.refuse(id);
      if (refusal !== undefined) refusal.hasReturned = event === "r";
      if (event === "c") probe.onCancelled(id);
    }
    assert.equal(probe.verdict, verdict);
  });
}

test("RefusalProbe: eight calls are refused at first, and the others once those have had time to come back", () => {
  const probe = new RefusalProbe();
  const refused = (): number => Array.from({ length: 50 }, (_, id) => probe.refuse(id)).filter(Boolean).length;
  assert.equal(refused(), 8);
  probe.onPingSent();
  probe.onPingAck(true);
  assert.equal(refused(), 0);
  probe.onPingSent();
  assert.equal(refused(), 50);
});
