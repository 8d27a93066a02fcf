import assert from "node:assert/strict";
import { test } from "node:test";
import { type Entry, EntryType, newEntry } from "../../../core/raft/types.ts";
import { ENTRY_OVERHEAD_BYTES } from "../../config/memory-budget.ts";
import { Backlog } from "./backlog.ts";

const entries = (kilobytes: number): Entry[] => [
  { type: EntryType.EntryNormal, term: 1, index: 1, data: new Uint8Array(kilobytes * 1000 - ENTRY_OVERHEAD_BYTES) },
];

test("entries are refused beyond the bound, until enough is applied", () => {
  const backlog = new Backlog(100_000, () => true);
  backlog.taken(entries(100));
  assert.equal(backlog.refuses(), false);
  backlog.taken(entries(1));
  assert.equal(backlog.refuses(), true);
  backlog.applied(entries(1));
  assert.equal(backlog.refuses(), false);
});

test("entries that will not be applied by themselves do not keep out the next ones", () => {
  let hasWork = false;
  const backlog = new Backlog(100_000, () => hasWork);
  backlog.taken(entries(1000));
  assert.equal(backlog.refuses(), false);
  hasWork = true;
  assert.equal(backlog.refuses(), false);
});

test("the log that a start applies makes no room for more", () => {
  const backlog = new Backlog(100_000, () => true);
  backlog.applied(entries(1000));
  backlog.taken(entries(101));
  assert.equal(backlog.refuses(), true);
});

test("many small entries count for more than their data", () => {
  const backlog = new Backlog(100_000, () => true);
  backlog.taken(Array.from({ length: 1000 }, () => newEntry(new Uint8Array(30))));
  assert.equal(backlog.refuses(), true);
});

test("one byte beyond the bound is too much", () => {
  const backlog = new Backlog(99_999, () => true);
  backlog.taken(entries(100));
  assert.equal(backlog.refuses(), true);
});
