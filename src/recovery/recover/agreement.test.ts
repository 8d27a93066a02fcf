import assert from "node:assert/strict";
import { test } from "node:test";
import { EntryType } from "../../base/proto/generated/raft.ts";
import type { LogRun } from "../offline/salvage/log-runs.ts";
import { type ComparedSource, compareSources } from "./agreement.ts";

/** A source whose Raft log has entries with these terms, and which has no database. */
function log(name: string, terms: number[], commitIndex: number, applied?: ComparedSource["applied"]): ComparedSource {
  const entries = terms.map((term, at) => ({ index: at + 1, term, type: EntryType.EntryNormal, crc: term }));
  const run = { after: 0, entries, commitIndex } as LogRun;
  return { name, voter: name, databasePath: undefined, runs: [run], applied };
}

const compare = (...witnesses: ComparedSource[]) => compareSources({} as never, witnesses);

test("a log with a later term that lacks another log's committed entry is a conflict, in either order", async () => {
  const pairs = [
    [log("a", [2, 2], 2), log("b", [2, 3], 1)],
    [log("a", [2, 2, 2, 2], 4), log("b", [2, 3], 1)],
    // Only the database shows that the entry was committed.
    [log("a", [2, 2], 1, { index: 2, term: 2 }), log("b", [2, 3, 3], 1)],
    // The new leader has replaced the applied entry in the log.
    [log("a", [2, 3, 3], 1, { index: 2, term: 2 }), log("b", [2, 3, 3], 3)],
  ];
  for (const pair of pairs)
    for (const sources of [pair, pair.toReversed()])
      await assert.rejects(compare(...sources), /different histories: a has committed entry \d, which a later leader/);
});

test("a deposed leader's uncommitted entries are not a conflict, whether their term is lower or higher", async () => {
  for (const deposed of [log("b", [2, 2, 2], 1), log("b", [2, 4], 1)]) {
    const agreement = await compare(log("a", [2, 3, 5], 3, { index: 2, term: 3 }), deposed);
    assert.deepEqual(agreement, { outvoted: [], findings: [] });
  }
});
