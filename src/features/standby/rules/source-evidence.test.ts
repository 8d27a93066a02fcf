import assert from "node:assert/strict";
import { test } from "node:test";
import { utf8 } from "../../../base/bytes.ts";
import { KeyValue } from "../../../base/proto/generated/kv.ts";
import { keyDifference } from "./source-evidence.ts";

const kv = (createRevision: number, modRevision: number, version: number, value = "v"): KeyValue =>
  KeyValue.create({ key: utf8("k"), createRevision, modRevision, version, value: utf8(value) });

test("keyDifference() compares only what the source's keys imply up to the copy's revision", () => {
  const own = [kv(2, 5, 2)];
  const cases: [
    what: string,
    copy: KeyValue[],
    revision: number,
    source: KeyValue[],
    difference: number | undefined,
  ][] = [
    ["equal", own, 10, own, undefined],
    ["another value", own, 10, [kv(2, 5, 2, "w")], 5],
    ["missing at the same revision", own, 10, [], 10],
    ["deleted since", own, 20, [], undefined],
    ["changed since", own, 20, [kv(2, 15, 3, "w")], undefined],
    ["changed since, with no further version", own, 20, [kv(2, 15, 2)], 10],
    ["changed in every revision since", own, 20, [kv(2, 15, 7)], undefined],
    ["changed more often than revisions have passed", own, 20, [kv(2, 15, 8)], 10],
    ["changed since, with a lower version", own, 20, [kv(2, 15, 1)], 10],
    ["created again since", own, 20, [kv(12, 12, 1)], undefined],
    ["created at another revision", own, 20, [kv(3, 15, 9)], 3],
    ["old, and not in the copy", [], 20, [kv(4, 15, 2)], 4],
  ];
  for (const [what, kvs, revision, source, expected] of cases)
    assert.equal(keyDifference({ revision: 10, kvs }, { revision, kvs: source })?.revision, expected, what);
});
