import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { YAML_RECORD_LIMITS } from "./record-syntax.ts";
import { uneditedRecord, yamlRecord } from "./yaml-record.ts";

const PIECES = ["", "a", "\n", " ", "    ", "'", '"', "\\", "  # ", "/", "|", "\t", "lease: 1", "\u2028"];

test("reads what an export writes, as the YAML library does", () => {
  for (const value of PIECES.flatMap((a) => PIECES.flatMap((b) => PIECES.map((c) => a + b + c)))) {
    const fields = { key: value, value: `x${value}y`, lease: "7" };
    const text = `${yamlRecord(fields)}  # comment\n  # \n`;
    assert.deepEqual([uneditedRecord(text), parse(text)], [fields, [fields]]);
  }
});

test("leaves an edited record to the library", () => {
  for (const rest of [
    "value: b",
    "value: 'b' # c",
    "key: /b",
    "# c\n  value: 'b'",
    'value: "\\x41"',
    "value: |\n     b",
  ])
    assert.equal(uneditedRecord(`- key: /a\n  ${rest}\n`), undefined, rest);
});

test("reads exported values beyond the library's limits", () => {
  const { lines, quotedLength } = YAML_RECORD_LIMITS;
  for (const value of [`a${"\n".repeat(lines)}b`, ` \n${"a".repeat(quotedLength)}`])
    assert.ok(uneditedRecord(yamlRecord({ key: "/a", value }))?.["value"] === value);
});
