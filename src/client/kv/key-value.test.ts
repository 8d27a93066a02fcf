import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { utf8 } from "../../base/bytes.ts";
import { KeyValue } from "./key-value.ts";

const key = utf8("a");
const numbers = { createRevision: 2, modRevision: 3, version: 2 };
const kv = new KeyValue(key, { key, value: utf8("1"), ...numbers, lease: 2n ** 60n + 1n });

test("a KeyValue serializes to JSON with its key and value as text, and all digits of its lease", () => {
  assert.deepEqual(JSON.parse(JSON.stringify(kv)), { key: "a", value: "1", ...numbers, lease: "1152921504606846977" });
});

test("a KeyValue is printed with its key and value as text", () => {
  assert.equal(
    inspect(kv, { breakLength: Number.POSITIVE_INFINITY }),
    "KeyValue { key: 'a', value: '1', createRevision: 2, modRevision: 3, version: 2, lease: 1152921504606846977n }",
  );
});
