/** The architecture page shows the table that decides a start. REWRITE=1 updates the page. */
import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { ROWS } from "../../src/core/start/start-table.ts";

const PAGE = "docs/ARCHITECTURE.md";
const HEAD = "| if | action | reason |\n| --- | --- | --- |\n";

function conditionText([name, value]: [string, unknown]): string {
  if (typeof value === "boolean") return value ? name : `not ${name}`;
  return `${name} ${[value].flat().join("/")}`;
}

test("the architecture page has every row of the start table, in its order", () => {
  const rows = ROWS.map(
    ([conditions, action, reason]) =>
      `| ${Object.entries(conditions).map(conditionText).join(", ")} | ${action} | ${reason} |\n`,
  );
  const page = readFileSync(PAGE, "utf8");
  const [before, after] = page.split(HEAD) as [string, string];
  const expected = before + HEAD + rows.join("") + after.replace(/^(\|.*\n)*/, "");
  if (process.env.REWRITE === "1") writeFileSync(PAGE, expected);
  else assert.equal(page, expected);
});
