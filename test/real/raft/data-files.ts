/** Runs the data-driven test files of etcd-io/raft, read from the pinned Go module. */
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { type Directive, parseDirectives } from "../../etcd/raft/data-driven.ts";
import { goModuleDirectory } from "../programs.ts";
import { absent } from "../reference.ts";

const FILE_COUNTS = { ".": 28, confchange: 9, quorum: 4 } as const;

/** Defines one test per file of a Go package; `start` makes a handler with fresh state for each. */
export function runDataFiles(goPackage: keyof typeof FILE_COUNTS, start: () => (directive: Directive) => string): void {
  test(`the files in ${goPackage}/testdata of etcd-io/raft pass unchanged`, { skip: absent("go") }, async (t) => {
    const folder = join(goModuleDirectory("go.etcd.io/raft/v3"), goPackage, "testdata");
    const files = readdirSync(folder).filter((name) => name.endsWith(".txt"));
    assert.equal(files.length, FILE_COUNTS[goPackage]);
    for (const file of files) await t.test(file, () => runDataFile(join(folder, file), start()));
  });
}

function runDataFile(path: string, handle: (directive: Directive) => string): void {
  const directives = parseDirectives(readFileSync(path, "utf8"), path);
  assert.ok(directives.length > 0, "no commands in the file");
  for (const directive of directives) {
    const output = handle(directive);
    const actual = output === "" || output.endsWith("\n") ? output : `${output}\n`;
    assert.equal(actual, directive.expected, directive.position);
  }
}
