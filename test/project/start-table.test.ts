/**
 * The page on the start shows the table that decides a start. Its groups and sentences are the comments in `ROWS`.
 * REWRITE=1 updates the page.
 */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { ROWS, type RowName } from "../../src/start/rules/start-table.ts";

const PAGE = "docs/internals/start.md";
const SOURCE = "src/start/rules/start-table.ts";
const BEGIN = "<!-- Generated from start/rules/start-table.ts by test/project/start-table.test.ts. -->\n";
const END = "<!-- End of the generated tables. -->\n";

interface Group {
  readonly title: string;
  readonly rows: readonly { readonly name: RowName; readonly sentence: string }[];
}

/** A line comment in `ROWS` starts a group, and a doc comment describes the row below it. */
function readGroups(): Group[] {
  const [, body] = /^export const ROWS = \{\n(.*?)^\}/ms.exec(readFileSync(SOURCE, "utf8"))!;
  return body!
    .split(/^ {2}\/\/ /m)
    .slice(1)
    .map((group) => ({
      title: group.slice(0, group.indexOf("\n")),
      rows: [...group.matchAll(/\/\*\*(.*?)\*\/\s+(\w+):/gs)].map(([, comment, name]) => ({
        name: name as RowName,
        sentence: comment!.replace(/\n +\*?/g, "").trim(),
      })),
    }));
}

function tableOf({ title, rows }: Group, index: number): string {
  const lines = rows.map(({ name, sentence }) => `| \`${name}\` | ${sentence} | ${ROWS[name][1]} |\n`);
  return `**${index + 1}. ${title}**\n\n| row | situation and outcome | action |\n| --- | --- | --- |\n${lines.join("")}\n`;
}

test("every row of the start table has a description and belongs to a group", () => {
  assert.deepEqual(
    readGroups().flatMap(({ rows }) => rows.map(({ name }) => name)),
    Object.keys(ROWS),
  );
});

test("the architecture page shows every row of the start table, in order", () => {
  const page = readFileSync(PAGE, "utf8");
  const [begin, end] = [page.indexOf(BEGIN), page.indexOf(END)];
  assert.ok(begin >= 0 && end > begin, "the page has both markers");
  const expected = `${page.slice(0, begin)}${BEGIN}\n${readGroups().map(tableOf).join("")}${page.slice(end)}`;
  if (process.env.REWRITE === "1") writeFileSync(PAGE, expected);
  else assert.equal(page, expected);
});

test("the legend on the architecture page explains exactly the actions of the start table", () => {
  const [, legend] = /^\| action \| what it does \|\n.*?\n(.*?)\n\n/ms.exec(readFileSync(PAGE, "utf8"))!;
  assert.deepEqual(
    new Set(legend!.split("\n").map((line) => line.split("|")[1]!.trim())),
    new Set(Object.values(ROWS).map(([, action]) => action)),
  );
});
