import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import fc from "../../../test/support/fast-check.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { replayInRounds, type StretchReader } from "./replay-rounds.ts";
import type { WatchEvent } from "./watch-types.ts";

/** Replays a history with one event at each of these revisions. */
async function replay(revisions: readonly number[], last: number): Promise<{ visited: number[]; rounds: number }> {
  const result = { visited: [] as number[], rounds: 0 };
  let open = 0;
  const read: StretchReader = async ({ from, to, revisionsMax, visit }) => {
    if (open++ === 0) result.rounds++;
    // The reads of the revision ranges finish out of order.
    for (let turns = 1 + (open % 3); turns > 0; turns--) await nextTurn();
    const found = revisions.filter((revision) => from <= revision && revision <= to).slice(0, revisionsMax);
    for (const modRevision of found)
      visit({ kv: { modRevision, keyBytes: EMPTY_BYTES, valueBytes: EMPTY_BYTES } } as WatchEvent);
    open--;
    return found[revisionsMax - 1] ?? to;
  };
  await replayInRounds(read, { to: last, visit: ({ kv }) => result.visited.push(kv.modRevision) });
  return result;
}

test("each event is visited once and in order, however their density changes", async () => {
  const phases = fc.array(fc.record({ length: fc.nat(5000), gap: fc.constantFrom(1, 2, 7, 500) }), { maxLength: 5 });
  const property = fc.asyncProperty(phases, fc.nat(3000), async (history, quiet) => {
    let revision = 1;
    const revisions = history.flatMap(({ length, gap }) => Array.from({ length }, () => (revision += gap)));
    assert.deepEqual((await replay(revisions, revision + quiet)).visited, revisions);
  });
  await fc.assert(property, { seed: 1, numRuns: 50 });
});

test("100,000 revisions take seven rounds instead of a hundred", async () => {
  assert.equal(
    (
      await replay(
        Array.from({ length: 100_000 }, (_, i) => i + 2),
        100_001,
      )
    ).rounds,
    7,
  );
});
