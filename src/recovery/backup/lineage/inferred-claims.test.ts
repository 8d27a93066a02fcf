import assert from "node:assert/strict";
import { test } from "node:test";
import type { HistoryKind } from "../archive/object-names.ts";
import { lineageOf, uncertainAncestors } from "./lineage.ts";
import type { Outline } from "./outline.ts";

type State = [minute: number, index: number, revision: number];

/**
 * Creates a backup history without lineage notes. Its ID sorts by its first minute, like the IDs of earlier releases.
 */
function history(name: string, clusterId: string, first: State, end: State, kind: HistoryKind = "log"): Outline {
  const point = ([minute, index, revision]: State) => ({ timeMs: minute * 60_000, index, revision });
  const id = `${1000 + first[0]}-${name}`;
  const rest = { tip: undefined, isCandidate: true, isLegacy: true, notes: [], problems: [] };
  return { id, clusterId, kind, first: point(first), startIndex: first[1], end: point(end), ...rest };
}

/** Returns the names of the heads. A question mark means that restoring the head gives a warning. */
function heads(...outlines: Outline[]): string {
  const lineage = lineageOf(outlines.toSorted((a, b) => (a.id < b.id ? -1 : 1)));
  return lineage.heads.map((id) => id.slice(5) + (uncertainAncestors(lineage, id).length > 0 ? "?" : "")).join(" ");
}

const OLD = history("old", "a", [10, 4, 1], [20, 900, 800]);
const BUMPED = 1_001_000_000;

test("without notes, a backup history that started empty supersedes no other, however long it is", () => {
  assert.equal(heads(OLD, history("empty", "a", [30, 4, 1], [40, 9, 2])), "old empty");
  assert.equal(heads(OLD, history("empty", "b", [30, 9, 3], [90, 9000, 8000])), "old empty");
  const expired = { ...history("empty", "a", [50, 5000, 4000], [90, 9000, 8000]), startIndex: 4 };
  assert.equal(heads(OLD, expired), "old empty");
});

test("without notes, a restored or forced cluster supersedes the histories that had ended, with a warning", () => {
  assert.equal(heads(OLD, history("restored", "b", [30, 4, BUMPED], [40, 9, BUMPED + 5])), "restored?");
  assert.equal(heads(OLD, history("unbumped", "a", [30, 4, 700], [40, 9, 705])), "unbumped?");
  assert.equal(heads(OLD, history("forced", "a", [30, 903, 800], [40, 950, 840])), "forced?");
  const empty = history("empty", "a", [22, 4, 1], [25, 9, 2]);
  assert.equal(heads(OLD, empty, history("restored", "b", [30, 4, BUMPED], [40, 9, BUMPED])), "restored?");
});

test("without notes, no succession is inferred from times that overlap or contradict the revisions", () => {
  assert.equal(heads(OLD, history("restored", "b", [15, 4, BUMPED], [40, 9, BUMPED])), "old restored");
  const second = history("second", "b", [30, 4, BUMPED], [40, 9, BUMPED]);
  assert.equal(heads(second, history("behind", "c", [1, 4, 2 * BUMPED], [5, 9, 2 * BUMPED])), "behind second");
});

test("the newer of a cluster's log and snapshot histories is the head, unless one started after a restart without data", () => {
  assert.equal(heads(OLD, history("snapshots", "a", [12, 100, 90], [25, 800, 700], "snapshots")), "old");
  assert.equal(heads(OLD, history("snapshots", "a", [12, 100, 90], [25, 990, 890], "snapshots")), "snapshots");
  assert.equal(heads(OLD, history("empty", "a", [30, 9, 2], [90, 9000, 8000], "snapshots")), "old empty");
});
