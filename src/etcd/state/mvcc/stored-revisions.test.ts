import assert from "node:assert/strict";
import test from "node:test";
import { concatBytes, utf8 } from "../../../base/bytes.ts";
import { encodeKeyValue } from "./key-value.ts";
import { isTombstoneKey, tombstoneKey } from "./revision-key.ts";
import { StoredEntry } from "./stored-entry.ts";
import { StoredRevisions } from "./stored-revisions.ts";

function read(entry: StoredEntry): unknown[] | undefined {
  const revisions = new StoredRevisions();
  if (!revisions.add(entry)) return undefined;
  const { main, sub, kv } = revisions;
  return [main, sub, isTombstoneKey(entry.keyMemory, entry.keyStart, entry.keyEnd), kv.key, kv.version, kv.lease];
}

test("an entry parses the same inside a leaf page as on its own, even if the next bytes would complete it", () => {
  const value = encodeKeyValue(undefined, utf8("key"), 300, 70_000, 200, utf8("value"), -5n);
  const entry = new StoredEntry();
  for (const keyBytes of [16, 17, 18]) {
    const key = tombstoneKey(70_000, 3).subarray(0, keyBytes);
    const leaf = concatBytes([utf8("front"), key, value, utf8("back")]);
    for (let valueBytes = 0; valueBytes <= value.length; valueBytes++) {
      const alone = StoredEntry.of(key, value.subarray(0, valueBytes));
      entry.moveTo(leaf, 5, 5 + keyBytes, 5 + keyBytes + valueBytes);
      assert.deepEqual([entry.key, entry.value, read(entry)], [alone.key, alone.value, read(alone)]);
    }
    assert.deepEqual(read(entry), keyBytes === 16 ? undefined : [70_000, 3, keyBytes === 18, "key", 200, -5n]);
  }
});
