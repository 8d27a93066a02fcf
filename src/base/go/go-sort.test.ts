import assert from "node:assert/strict";
import { test } from "node:test";
import { readRepositoryFile } from "../../../test/support/repository.ts";
import { goSort } from "./go-sort.ts";

interface Case {
  readonly name: string;
  readonly keys: readonly number[];
  readonly sorted: readonly number[];
}

// The expected orders were recorded with Go itself, by test/real/record-go-sort.go.
const cases = JSON.parse(readRepositoryFile("test/golden/go-sort.golden.json")) as Case[];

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
