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

/** Which of the terms 4, 5 and 6 the entries 9 and 10 may have, for a database at entry 10. */
function fittingTerms(term: number, clusterVersion: Version | undefined): string[] {
  const claimed = new ClaimedEntries({ ...FOUND, consistent: { index: 10, term }, clusterVersion });
  return [9, 10].map((index) => [4, 5, 6].filter((at) => !claimed.refusal({ index, term: at }, () => false)).join());
}

test("a database holds its last entry in its term, and none of a later term before it", () => {
  assert.deepEqual(fittingTerms(5, version(3, 5)), ["4,5", "5"]);
});

test("the term of a database says nothing where etcd 3.4 may have written last, or in a first start", () => {
  const all = ["4,5,6", "4,5,6"];
  assert.deepEqual(fittingTerms(0, version(3, 7)), all);
  assert.deepEqual(fittingTerms(5, version(3, 4)), all);
  assert.deepEqual(fittingTerms(5, undefined), all);
});

test("an entry is a member's own only behind the log that it has found: a clock that stands repeats request IDs", () => {
  const claimed = new ClaimedEntries(FOUND);
  const refusalOf = (index: number) => claimed.refusal({ index, term: 5 }, () => true);
  assert.equal(refusalOf(8), undefined);
  assert.match(refusalOf(9)!, /another history than the cluster, whose entry 9 of term 5/);
});
