import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { goSort } from "./go-sort.ts";

interface Case {
  readonly name: string;
  readonly keys: readonly number[];
  readonly sorted: readonly number[];
}

// Compiled tests run from build/, but the data file is only in the source tree.
function repositoryRoot(from: string): string {
  return existsSync(join(from, "tsconfig.core.json")) ? from : repositoryRoot(dirname(from));
}

const root = repositoryRoot(dirname(fileURLToPath(import.meta.url)));
// The expected orders were recorded with Go itself, by test/real/record-go-sort.go.
const cases = JSON.parse(readFileSync(join(root, "test", "golden", "go-sort.golden.json"), "utf8")) as Case[];

test("goSort() orders equal elements as Go's sort.Sort does", () => {
  assert.ok(cases.length > 200);
  for (const { name, keys, sorted } of cases) {
    const items = keys.map((key, from) => ({ key, from }));
    goSort(items, (a, b) => a.key < b.key);
    const positions = items.map((item) => item.from);
    assert.deepEqual(positions, sorted, name);
  }
});

test("many recorded cases differ from the result of a stable sort", () => {
  let unstable = 0;
  for (const { keys, sorted } of cases) {
    const stable = keys.map((key, from) => ({ key, from })).sort((a, b) => a.key - b.key);
    if (stable.some((item, i) => item.from !== sorted[i])) unstable++;
  }
  assert.ok(unstable > 50, `${unstable}`);
});
