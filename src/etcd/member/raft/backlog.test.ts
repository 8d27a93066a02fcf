import assert from "node:assert/strict";
import { test } from "node:test";
import { type Entry, EntryType, newEntry } from "../../raft/types.ts";
import { ENTRY_OVERHEAD_BYTES } from "../config/memory-budget.ts";
import { Backlog } from "./backlog.ts";

const entries = (kilobytes: number): Entry[] => [
  { type: EntryType.EntryNormal, term: 1, index: 1, data: new Uint8Array(kilobytes * 1000 - ENTRY_OVERHEAD_BYTES) },
];

test("entries are rejected above the limit, until enough are applied", () => {
  const backlog = new Backlog(100_000, () => true);
  backlog.taken(entries(100));
  assert.equal(backlog.refuses(), false);
  backlog.taken(entries(1));
  assert.equal(backlog.refuses(), true);
  backlog.applied(entries(1));
  assert.equal(backlog.refuses(), false);
});

test("entries that cannot be applied without further entries do not block those entries", () => {
  let hasWork = false;
  const backlog = new Backlog(100_000, () => hasWork);
  backlog.taken(entries(1000));
  assert.equal(backlog.refuses(), false);
  hasWork = true;
  assert.equal(backlog.refuses(), false);
});

test("applying the entries loaded at startup does not raise the limit", () => {
  const backlog = new Backlog(100_000, () => true);
  backlog.applied(entries(1000));
  backlog.taken(entries(101));
  assert.equal(backlog.refuses(), true);
});

test("small entries are counted with their memory overhead", () => {
  const backlog = new Backlog(100_000, () => true);
  backlog.taken(Array.from({ length: 1000 }, () => newEntry(new Uint8Array(30))));
  assert.equal(backlog.refuses(), true);
});

test("the backlog is full at one byte above the limit", () => {
  const backlog = new Backlog(99_999, () => true);
  backlog.taken(entries(100));
  assert.equal(backlog.refuses(), true);
});
