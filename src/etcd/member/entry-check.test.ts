import assert from "node:assert/strict";
import { test } from "node:test";
import { Bucket } from "../state/mvcc/backend.ts";
import { revisionKey } from "../state/mvcc/revision-key.ts";
import { StoredEntry } from "../state/mvcc/stored-entry.ts";
import { entryCheck } from "./entry-check.ts";

test("entryCheck() names the revision limit if etcd's --bump-revision has exceeded it", () => {
  const check = entryCheck("db");
  check(Bucket.Key, StoredEntry.of(revisionKey(Number.MAX_SAFE_INTEGER, 0), new Uint8Array()));
  const bumped = Buffer.from("40000000000000025f0000000000000000", "hex");
  assert.throws(
    () => check(Bucket.Key, StoredEntry.of(bumped, new Uint8Array())),
    /revisions above 9007199254740991 are not supported/,
  );
});
