import assert from "node:assert/strict";
import { test } from "node:test";
import { backupLead } from "./backup-lead.ts";

function history(id: string, clusterId: string, index: number, revision: number) {
  const point = { index, revision, timeMs: 0 };
  return { id, clusterId, periods: [{ from: point, to: point }] };
}

const OWN = history("1", "a", 100, 50);

function indexOf(others: (typeof OWN)[], heads: string[], lastIndex: number, query: { history?: undefined } = {}) {
  return backupLead({ histories: [OWN, ...others], heads }, { clusterId: "a", history: "1", lastIndex, ...query })
    ?.index;
}

test("data is older than its backup if its WAL ends before its history, even beside a rival", () => {
  assert.deepEqual([indexOf([], ["1"], 99), indexOf([], ["1"], 100)], [100, undefined]);
  const rival = [history("2", "a", 900, 800)];
  assert.deepEqual([indexOf(rival, ["1", "2"], 99), indexOf(rival, ["1", "2"], 100)], [100, undefined]);
});

test("a later history of the same log counts only if the member cannot have begun it", () => {
  const later = [history("2", "a", 200, 140)];
  assert.deepEqual([indexOf(later, ["2"], 150), indexOf(later, ["2"], 200)], [200, undefined]);
});

test("data from before a restore is older than the backup, whatever its index", () => {
  for (const clusterId of ["a", "b"])
    assert.equal(indexOf([history("2", clusterId, 7, 1_000_000_050)], ["2"], 500), Number.POSITIVE_INFINITY);
});

test("a member that has not recorded its history is compared with those of its own cluster", () => {
  const unknown = { history: undefined };
  assert.equal(indexOf([], ["1"], 99, unknown), 100);
  assert.equal(indexOf([history("2", "b", 900, 800)], ["2"], 99, unknown), undefined);
});

test("restores that took no write leave the data current, but not beside one that took some", () => {
  const histories = [OWN, history("2", "b", 7, 1e9), history("3", "c", 7, 2e9)];
  const leadOf = (unwritten: string[], lastIndex = 100) =>
    backupLead({ histories, heads: ["3"], unwritten }, { clusterId: "a", history: "1", lastIndex })?.index;
  assert.deepEqual([leadOf(["2", "3"]), leadOf(["2", "3"], 99)], [undefined, 100]);
  assert.deepEqual([leadOf(["3"]), leadOf(["2"])], [Number.POSITIVE_INFINITY, Number.POSITIVE_INFINITY]);
});
