/** A quota of 8 GB has room for more revisions of one key than an array of V8 has. This takes a gigabyte of memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FoundRevision, KeyEntry } from "../../src/core/mvcc/key-entry.ts";

test("a key may be written sixty million times between two compactions", () => {
  const entry = new KeyEntry("counter", 2, 0, 2, 1, 10);
  for (let revision = 3; revision <= 60_000_000; revision++) entry.put(revision, 0, 10);
  const found = new FoundRevision();
  assert.ok(entry.find(30_000_000, found));
  assert.deepEqual([found.main, found.created, found.version], [30_000_000, 2, 29_999_999]);
});
