import assert from "node:assert/strict";
import test from "node:test";
import { EMPTY_BYTES } from "../../../base/bytes.ts";
import { HistoryFilter } from "./history-filter.ts";
import type { KeyEntry } from "./key-entry.ts";
import { KeyIndex } from "./key-index.ts";
import { encodeKeyValue, KeyValueReader } from "./key-value.ts";
import { revisionKey, tombstoneKey } from "./revision-key.ts";

function parsed(key: string): KeyValueReader {
  const kv = new KeyValueReader();
  assert.ok(kv.parse(encodeKeyValue(undefined, Buffer.from(key, "latin1"), 2, 2, 1, EMPTY_BYTES, 0n)));
  return kv;
}

function entryOf(key: string, laterChanges: readonly ("put" | "tombstone")[]): KeyEntry {
  const index = new KeyIndex();
  index.create(key, { main: 2, sub: 0, created: 2, version: 1 }, 0);
  const entry = index.get(key)!;
  for (const [i, change] of laterChanges.entries()) index[change](entry, 3 + i, 0, 0);
  return entry;
}

test("isSolePut() is false for a key that has changed since, for any key bytes and filter size", () => {
  const long = [255, 256, 257, 20_000].map((length) => "".padEnd(length, "abcdefg"));
  for (const size of [0, 1, 1000, 2 ** 31])
    for (const key of ["a", "\0", "\xff\x80", ...long])
      for (const changes of [[], ["put"], ["tombstone"], ["tombstone", "put"]] as const) {
        const filter = new HistoryFilter(size);
        filter.note(entryOf(key, changes));
        assert.equal(filter.isSolePut(revisionKey(2, 0), parsed(key)), changes.length === 0);
      }
});

test("isSolePut() is false for entries that the index may have omitted", () => {
  const filter = new HistoryFilter(10);
  for (const key of [tombstoneKey(2, 0), revisionKey(0, 1)]) assert.equal(filter.isSolePut(key, parsed("a")), false);
});

test("the filter has few false positives, even if all keys share a prefix or suffix", () => {
  const count = 20_000;
  for (const pattern of ["/registry/pods/#", "/services/#/status", `${"x".repeat(300)}#`]) {
    const keys = Array.from({ length: count }, (_, i) => pattern.replace("#", String(i)));
    const filter = new HistoryFilter(count);
    for (const [i, key] of keys.entries()) filter.note(entryOf(key, i % 5 === 0 ? ["put"] : []));
    const mistaken = keys.filter((key) => !filter.isSolePut(revisionKey(2, 0), parsed(key))).length - count / 5;
    assert.ok(mistaken >= 0 && mistaken < count / 40, `${mistaken} of ${pattern}`);
  }
});

test("a changed key is recorded wherever its block's prefix ends", () => {
  const index = new KeyIndex();
  const keys = Array.from({ length: 1000 }, (_, i) => `${"p".repeat(100)}${i}`.padEnd(200 + (i % 300), "abcdefg"));
  for (const [sub, key] of keys.entries()) index.createDeleted(key, 2, sub);
  const filter = new HistoryFilter(100_000);
  for (const key of keys) filter.note(index.get(key)!);
  for (const key of keys) assert.equal(filter.isSolePut(revisionKey(2, 0), parsed(key)), false);
});
