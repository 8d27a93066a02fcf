import assert from "node:assert/strict";
import { test } from "node:test";
import { type Version, version } from "../../../base/text/semver.ts";
import { ClaimedEntries } from "./claimed-entries.ts";

const FOUND = {
  databasePath: "db",
  consistent: { index: 10, term: 5 },
  clusterVersion: version(3, 7),
  lastLogIndex: 8,
};

/**
 * Returns which of the terms 4, 5 and 6 are accepted for entries 9 and 10, given a database with consistent index 10.
 */
function fittingTerms(term: number, clusterVersion: Version | undefined): string[] {
  const claimed = new ClaimedEntries({ ...FOUND, consistent: { index: 10, term }, clusterVersion });
  return [9, 10].map((index) => [4, 5, 6].filter((at) => !claimed.refusal({ index, term: at }, () => false)).join());
}

test("the entry at the consistent index must have the database's term, and earlier entries must not have a later term", () => {
  assert.deepEqual(fittingTerms(5, version(3, 5)), ["4,5", "5"]);
});

test("the database's term is ignored if etcd 3.4 may have written last, and on a first start", () => {
  const all = ["4,5,6", "4,5,6"];
  assert.deepEqual(fittingTerms(0, version(3, 7)), all);
  assert.deepEqual(fittingTerms(5, version(3, 4)), all);
  assert.deepEqual(fittingTerms(5, undefined), all);
});

test("only entries beyond the startup WAL are matched with pending requests, because a frozen clock repeats request IDs", () => {
  const claimed = new ClaimedEntries(FOUND);
  const refusalOf = (index: number) => claimed.refusal({ index, term: 5 }, () => true);
  assert.equal(refusalOf(8), undefined);
  assert.match(refusalOf(9)!, /another history than the cluster, whose entry 9 of term 5/);
});
