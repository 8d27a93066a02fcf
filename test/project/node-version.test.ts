/** What the programs and the set-up do on a Node.js that is too old. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { readRepositoryFile, repository } from "../support/repository.ts";

const { engines } = JSON.parse(readRepositoryFile("package.json")) as { engines: { node: string } };
const oldest = engines.node.replace(">=", "");

function runAs(version: string, ...args: string[]) {
  const pretend = `Object.defineProperty(process.versions, "node", { value: "${version}" })`;
  const options = { cwd: repository, encoding: "utf8" } as const;
  return spawnSync(process.execPath, [`--import=data:text/javascript,${pretend}`, ...args], options);
}

test("on a release below `engines`, each program and the set-up stop with one line that names the version", () => {
  const [major, minor] = oldest.split(".").map(Number) as [number, number];
  for (const file of ["dist/cli/etcd.js", "dist/cli/etcdctl.js", "dist/cli/etcdutl.js", "scripts/setup.mjs"])
    for (const version of [`${major}.${minor - 1}.9`, `${major - 2}.${minor + 1}.0`]) {
      const { status, stdout, stderr } = runAs(version, file, "--help");
      assert.deepEqual([status, stdout], [1, ""], `${file} on ${version}`);
      assert.equal(stderr, `etcd-ts needs Node.js ${oldest} or newer; this is ${process.version}\n`);
    }
});

test("the oldest release of `engines` and the next major release run the programs", () => {
  for (const version of [`${oldest}.0`, `${Number.parseInt(oldest, 10) + 1}.0.0`])
    assert.equal(runAs(version, "dist/cli/etcdctl.js", "version").status, 0, version);
});
