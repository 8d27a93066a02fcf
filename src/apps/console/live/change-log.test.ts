import assert from "node:assert/strict";
import { test } from "node:test";
import { listedChanges } from "../change-list.ts";
import { CHANGES_MAX, type Change } from "../protocol.ts";
import { CATCH_UP_REVISIONS_MAX, ChangeLog, resumeRevision } from "./change-log.ts";

const change = (key: string): Change => ({ key, type: "changed", revision: 1, bytes: 0 });

test("a log with too many or too long keys replaces its older half by a gap", () => {
  for (const limits of [
    { entriesMax: 3, charactersMax: 100 },
    { entriesMax: 100, charactersMax: 3 },
  ]) {
    const log = new ChangeLog(limits);
    for (const key of "abc") log.add(change(key));
    assert.deepEqual(log.entries, ["a", "b", "c"].map(change));
    log.add(change("d"));
    assert.deepEqual(log.entries, [{ gap: "dropped" }, change("c"), change("d")]);
  }
});

test("listedChanges() keeps gaps under a filter, joins adjacent ones, and marks what it cuts off", () => {
  const gap = { gap: "missed" } as const;
  assert.deepEqual(listedChanges([change("a"), gap, change("b"), gap, change("A")], "a"), [
    change("a"),
    gap,
    change("A"),
  ]);
  const many = Array.from({ length: 2 * CHANGES_MAX }, (_, i) => change(`k${i}`));
  const listed = listedChanges(many, "");
  assert.deepEqual(listed, [{ gap: "limit" }, ...many.slice(CHANGES_MAX)]);
  assert.deepEqual(listedChanges([...listed, change("new")], "").slice(0, 2), [
    { gap: "limit" },
    many[CHANGES_MAX + 1],
  ]);
  assert.deepEqual(listedChanges(many, "k0"), [change("k0")]);
});

test("a watch resumes where it stopped, unless it is far behind or the cluster went back", () => {
  assert.equal(resumeRevision({ seen: 5, current: 9 }), 5);
  assert.equal(resumeRevision({ seen: 5, current: CATCH_UP_REVISIONS_MAX + 9 }), 9);
  assert.equal(resumeRevision({ seen: 9, current: 5 }), 5);
});
