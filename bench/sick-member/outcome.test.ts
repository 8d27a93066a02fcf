import assert from "node:assert/strict";
import { test } from "node:test";
import { type Call, outcomeOf, violationsOf } from "./outcome.ts";

const call = (fields: Partial<Call>): Call => ({ client: "pinned", atMs: 0, tookMs: 1, ...fields });

test("a request that fails at once counts as slow, and each further term as a leader change", () => {
  const calls = [
    call({ tookMs: 100, term: 2 }),
    call({ tookMs: 101, term: 5 }),
    call({ error: "refused" }),
    call({ client: "spread", term: 5 }),
  ];
  assert.deepEqual(outcomeOf({ calls, refused: 7 }), {
    pinned: { slow: 2, failed: 1, longestMs: 101 },
    spread: { slow: 0, failed: 0, longestMs: 1 },
    leaderChanges: 1,
    refused: 7,
  });
  assert.equal(outcomeOf({ calls, refused: 0 }, [4, 5]).leaderChanges, 1);
  assert.equal(outcomeOf({ calls, refused: 0 }, [5, 6]).leaderChanges, 2);
});

test("an acknowledged put must be applied once, and a failed one at most once", () => {
  const calls = [call({ key: "acknowledged" }), call({ key: "failed", error: "timed out" }), call({})];
  const check = (versions: Record<string, number>): string[] => violationsOf(calls, new Map(Object.entries(versions)));
  assert.deepEqual(check({ acknowledged: 1 }), []);
  assert.deepEqual(check({ acknowledged: 1, failed: 1 }), []);
  assert.deepEqual(check({ failed: 1 }), ["1 acknowledged puts are lost"]);
  assert.deepEqual(check({ acknowledged: 1, failed: 2 }), ["1 puts were applied twice"]);
  assert.deepEqual(violationsOf([call({ isStale: true })], new Map()), ["1 gets missed an acknowledged put"]);
});
