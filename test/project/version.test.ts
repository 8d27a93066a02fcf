/** The places that state the product's version, and the arguments of the command that sets it. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { parse } from "yaml";
import { filesWithOtherVersion, isVersion, setVersion, VERSIONED_FILES } from "../../scripts/release/version.ts";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

const read = (root: string, file: string): string => readFileSync(join(root, file), "utf8");
const { version } = JSON.parse(read(repository, "package.json")) as { version: string };

function copyOfFiles(t: TestContext): string {
  const root = scratchFolder(t);
  for (const file of VERSIONED_FILES) cpSync(join(repository, file), join(root, file));
  return root;
}

test("every place states the version of package.json", () => {
  assert.deepEqual(filesWithOtherVersion(repository, version), []);
});

test("setVersion() changes the product's version and nothing else", (t) => {
  const root = copyOfFiles(t);
  const next = "98.7.6-rc.1";
  assert.deepEqual(setVersion(root, next), VERSIONED_FILES);
  const lock = JSON.parse(read(root, "package-lock.json")) as {
    version: string;
    packages: { "": { version: string } };
  };
  const chart = parse(read(root, "contrib/helm/etcd-ts/Chart.yaml")) as Record<string, string>;
  for (const stated of [lock.version, lock.packages[""].version, chart["version"], chart["appVersion"]])
    assert.equal(stated, next);
  assert.equal(read(root, "package-lock.json").split(next).length - 1, 2);
  assert.deepEqual(setVersion(root, next), []);
  setVersion(root, version);
  for (const file of VERSIONED_FILES) assert.equal(read(root, file), read(repository, file));
});

test("setVersion() changes no file if a place is missing", (t) => {
  const root = copyOfFiles(t);
  writeFileSync(join(root, "README.md"), "# Reworded\n");
  assert.throws(() => setVersion(root, "98.7.6"), /README.md has no version/);
  assert.equal(read(root, "package.json"), read(repository, "package.json"));
});

test("a version is valid for npm, Helm and an image's tag", () => {
  assert.deepEqual(["v1.2.3", "1.2", "1.02.3", "1.2.3+a", "1.2.3-", "1.2.3-01", "1.2.3\n"].filter(isVersion), []);
});

test("the release command refuses wrong arguments", () => {
  for (const [args, message] of [
    [["v1.2"], /"v1.2" is not a version/],
    [["--arch=x86"], /unknown processor "x86"/],
    [["--all", "--arch=arm64"], /--arch cannot be combined/],
  ] as const) {
    // With an empty PATH, nothing can be built.
    const options = { cwd: repository, encoding: "utf8", env: { PATH: "" } } as const;
    const { status, stderr } = spawnSync(process.execPath, ["scripts/release/main.ts", ...args], options);
    assert.match(stderr, message);
    assert.equal(status, 1);
  }
});
