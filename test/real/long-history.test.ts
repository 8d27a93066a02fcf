/** A quota of 8 GB allows more revisions of one key than a V8 array can hold. This test takes a gigabyte of memory. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { FoundRevision } from "../../src/etcd/state/mvcc/key-entry.ts";
import { KeyIndex } from "../../src/etcd/state/mvcc/key-index.ts";

test("a key may be written sixty million times between two compactions", () => {
  const index = new KeyIndex();
  index.create("counter", { main: 2, sub: 0, created: 2, version: 1 }, 10);
  const entry = index.get("counter")!;
  for (let revision = 3; revision <= 60_000_000; revision++) index.put(entry, revision, 0, 10);
  const found = new FoundRevision();
  assert.ok(entry.find(30_000_000, found));
  assert.deepEqual([found.main, found.created, found.version], [30_000_000, 2, 29_999_999]);
});
