/** The test tiers, and the commands that set up tests and benchmarks. */
import assert from "node:assert/strict";
import { type SpawnSyncReturns, spawnSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../support/repository.ts";

/** With an empty PATH, nothing can be installed. */
function node(...args: string[]): SpawnSyncReturns<string> {
  return spawnSync(process.execPath, args, { cwd: repository, encoding: "utf8", env: { PATH: "" } });
}

test("every path in the tier lists matches a test file", async () => {
  const tiers = (await import(join(repository, "scripts/test-tiers.mjs"))) as {
    LONG: string[];
    ALONE: string[];
    testFiles: () => string[];
  };
  const files = tiers.testFiles();
  assert.deepEqual(
    tiers.LONG.filter((prefix) => !files.some((file) => file.startsWith(prefix))),
    [],
  );
  assert.deepEqual(
    tiers.ALONE.filter((part) => !files.some((file) => file.includes(part))),
    [],
  );
});

test("no test that runs in the background has a deadline", async () => {
  const { BACKGROUND, testFiles } = await import(join(repository, "scripts/test-tiers.mjs"));
  const DEADLINE = /\btimeout: |\b(performance|Date)\.now\(|\bNodeClock\b|node:child_process/;
  for (const prefix of BACKGROUND as string[]) {
    const files = (testFiles() as string[]).filter((file) => file.startsWith(prefix));
    assert.notEqual(files.length, 0, prefix);
    assert.deepEqual(
      files.filter((file) => DEADLINE.test(readFileSync(join(repository, file), "utf8"))),
      [],
    );
  }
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
    [["scripts/test.mjs", "nonesuch"], /no test file .* matches "nonesuch"/],
    [["scripts/test.mjs", "--background=nonesuch"], /takes "all" or "none"/],
    [["scripts/test-file.mjs", "nonesuch.test.ts"], /expected one existing file/],
    [["scripts/test-cluster.mjs", "nonesuch"], /"nonesuch" .* matches no test file/],
    [["scripts/test-cluster.mjs"], /this machine cannot run a node: \w/],
    [["scripts/test.mjs", "cluster/kubeadm"], /no test file of the quick or long tier/],
    [[...install, "nonesuch"], /unknown group "nonesuch"/],
    [[...install, "raft-source"], /cannot install raft-source: .*\bgo\b/],
  ] as const) {
    const { status, stderr } = node(...args);
    assert.match(stderr, message);
    assert.notEqual(status, 0);
  }
});
