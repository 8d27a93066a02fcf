import assert from "node:assert/strict";
import { test } from "node:test";
import { parse, stringify } from "yaml";
import fc from "../../../test/support/fast-check.ts";
import { formatted, syntaxProblem } from "./syntax.ts";

test("formatting JSON keeps numbers, escapes, order, duplicates, a BOM and CRLF", () => {
  assert.deepEqual(formatted('\ufeff{"b":1.10,"2":9007199254740993,"b":[1E400,{ }],"s":"\\u0026,\\""}\r\n', "json"), {
    text: [
      ...["\ufeff{", '  "b": 1.10,', '  "2": 9007199254740993,', '  "b": [', "    1E400,", "    {}", "  ],"],
      ...['  "s": "\\u0026,\\""', "}", ""],
    ].join("\r\n"),
  });
});

test("formatting YAML keeps scalars, quotes, comments, anchors, tags and documents", () => {
  const values = ["1.10", "0755", "0x1F", "1e3", "9007199254740993", "no", "~", "'1'", "&x 1 # why", "*x", "!!int 01"];
  const yaml = (indent: string): string =>
    `a:\n${values.map((value, i) => `${indent}k${i}: ${value}\n`).join("")}empty:\n---\nb: |+\n${indent}x\n\n`;
  assert.deepEqual(formatted(yaml("     "), "yaml"), { text: yaml("  ") });
  assert.deepEqual(formatted("# only\n", "yaml"), { text: "# only\n" });
});

test("formatting preserves the data of arbitrary documents", async () => {
  const property = fc.property(fc.jsonValue(), (value) => {
    assert.deepEqual(formatted(JSON.stringify(value), "json"), { text: JSON.stringify(value, undefined, 2) });
    const yaml = stringify(value, { indent: 5 });
    const result = formatted(yaml, "yaml");
    assert.deepEqual("text" in result ? parse(result.text) : result, parse(yaml));
  });
  await fc.assert(property, { seed: 85, numRuns: 200 });
});

test("invalid text is reported and not formatted", () => {
  assert.match(syntaxProblem('{"a":1,}', "json")!, /^Not valid JSON/);
  assert.match(syntaxProblem("a: 1\na: 2\n", "yaml")!, /unique at line 2/);
  assert.deepEqual(formatted("a: *b", "yaml"), { problem: "Not valid YAML: the alias *b has no anchor before it" });
  assert.ok("problem" in formatted("[".repeat(5000) + "]".repeat(5000), "json"));
});

test("a JSON string with millions of escapes is formatted", () => {
  for (const sequence of ["\\n", "\\\\", '\\"']) {
    const literal = `"${sequence.repeat(4_000_000)}"`;
    const result = formatted(`[${literal},""]`, "json");
    assert.ok("text" in result && result.text === `[\n  ${literal},\n  ""\n]`, sequence);
  }
});
