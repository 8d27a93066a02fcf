import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { judge, type Outcome, outcomeTable, SavedOutcomes, sourcesId } from "./outcomes.ts";

const PASSED: Outcome = { status: "passed", seconds: 12.3, note: "2 tests" };

test("a file has passed only if it ran tests, and none failed or was skipped", () => {
  const counts = { passed: 2, failed: 0, failedNames: [], skips: [], seconds: 12.3 };
  assert.deepEqual(judge(counts), PASSED);
  const changes = [{ passed: 0 }, { skips: ["b: needs root"] }, { failed: 1, failedNames: ["a"], skips: ["b"] }];
  assert.deepEqual(
    changes.map((change) => judge({ ...counts, ...change })).map(({ status, note }) => `${status}; ${note}`),
    ["could not run; no test ran", "could not run; 1 of 3: b: needs root", "failed; 1 of 3: a"],
  );
});

test("a saved outcome counts only until a source changes, committed or not", () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), "outcomes-"));
  const write = (name: string, text: string): void => writeFileSync(join(folder.path, name), text);
  const open = (): SavedOutcomes =>
    new SavedOutcomes({ path: join(folder.path, "saved.log"), sources: sourcesId(folder.path) });
  execFileSync("git", ["init", "--quiet", folder.path]);
  write(".gitignore", "*.log");
  write("a.ts", "1");
  open().set("row", PASSED);
  open().set("other", { ...PASSED, status: "failed" });
  assert.deepEqual([open().get("row"), open().get("new")], [PASSED, undefined]);
  write("a.ts", "2");
  assert.equal(open().get("row"), undefined);
  assert.equal(execFileSync("git", ["ls-files"], { cwd: folder.path }).length, 0, "the user's index is untouched");
});

test("the table has a line for each row, whatever its note contains, and counts the outcomes", () => {
  const table = outcomeTable([
    { suite: "drills", name: "a", ...PASSED },
    { suite: "etcd", name: "b", status: "could not run", seconds: 0, note: "x |\ny" },
  ]);
  assert.deepEqual(table.split("\n").slice(2), [
    "| drills | a   | passed        | 12      | 2 tests |",
    "| etcd   | b   | could not run | 0       | x \\| y |",
    "",
    "1 passed, 0 failed, 1 could not run",
  ]);
});
