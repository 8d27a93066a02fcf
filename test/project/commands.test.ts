/** The commands that set up tests and benchmarks. */
import assert from "node:assert/strict";
import { type SpawnSyncReturns, spawnSync } from "node:child_process";
import { globSync } from "node:fs";
import { test } from "node:test";
import { readRepositoryFile, repository } from "../support/repository.ts";

const RUNNER = "scripts/test/main.ts";

/** With an empty PATH, nothing can be installed. */
function node(...args: string[]): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, args, { cwd: repository, encoding: "utf8", env: { PATH: "" } });
}

test("each benchmark is cited by a document, a comment or a test", () => {
  const names = node("scripts/bench.mjs").stdout.match(/^[\w-]+(?= {2})/gm)!;
  assert.ok(names.length > 10);
  const texts = globSync(["*.md", "{docs,src,test}/**/*.{md,ts}"], { cwd: repository }).map(readRepositoryFile);
  // A list or table of benchmarks gives only their names.
  const lists = texts.flatMap((text) => text.match(/^.*\bbench(marks?)?\b.*(\n\|.*)*/gm) ?? []).join("\n");
  const isCited = (name: string): boolean =>
    lists.includes(`\`${name}\``) || texts.some((text) => RegExp(`bench(/| -- )${name}(?![\\w-])`).test(text));
  assert.deepEqual(
    names.filter((name) => !isCited(name)),
    [],
  );
});

test("the list of benchmarks leaves out their libraries and child processes", () => {
  const { stdout } = node("scripts/bench.mjs");
  assert.match(stdout, /^compare +Side-by-side/m);
  assert.doesNotMatch(stdout, /^(figures|steady-writer|measured-server) /m);
});

test("a mistyped name or a failed installation is an error", () => {
  const install = ["scripts/install-programs.ts"];
  for (const [args, message] of [
    [["scripts/bench.mjs", "nonesuch"], /unknown benchmark "nonesuch"/],
    [[RUNNER, "nonesuch"], /no test file .* matches "nonesuch"/],
    [[RUNNER, "--nonesuch"], /Unknown option '--nonesuch'/],
    [[RUNNER, "nonesuch.test.ts"], /no test file .* matches "nonesuch.test.ts"/],
    [[RUNNER, "--gate", "cluster/kubeadm"], /no test file of the gate/],
    [[RUNNER, "--extended", "--suite=nonesuch"], /unknown suite "nonesuch"/],
    [[RUNNER, "--extended", "--suite=cluster", "nonesuch"], /no row of cluster matches "nonesuch"/],
    [["scripts/kubelet-node.ts", "up"], /this machine cannot run a node: \w/],
    [[...install, "nonesuch"], /unknown group "nonesuch"/],
    [[...install, "raft-source"], /cannot install raft-source: .*\bgo\b/],
  ] as const) {
    const { status, stderr } = node(...args);
    assert.match(stderr, message);
    assert.notEqual(status, 0);
  }
});
