/**
 * Each way to install from source, with our package.json and install scripts around a build that takes no time.
 * The real build is installed from a tarball in package.test.ts and from a git URL in kubernetes/main-job.test.ts.
 */
import assert from "node:assert/strict";
import { type SpawnSyncReturns, spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { type TestContext, test } from "node:test";
import { gitUrlOf } from "./git-url.ts";
import { repository, temporaryFolder } from "./reference.ts";

const BUILD = `
import "typescript";
import { mkdirSync, writeFileSync } from "node:fs";
mkdirSync("dist/cli", { recursive: true });
for (const name of ["etcd", "etcdctl", "etcdutl"])
  writeFileSync(\`dist/cli/\${name}.js\`, \`#!/usr/bin/env node\\nconsole.log("\${name} runs")\`, { mode: 0o755 });
`;

/** A fresh clone and a project beside it. `shell` runs in the project, with $URL and a private global prefix. */
function machine(t: TestContext): { clone: string; shell: (line: string) => SpawnSyncReturns<string> } {
  const { path, remove } = temporaryFolder("install");
  t.after(remove);
  const clone = join(path, "clone");
  for (const file of [
    ".gitignore",
    ".npmrc",
    "scripts/npm-prepare.mjs",
    "scripts/node-version.mjs",
    "scripts/setup.mjs",
    "scripts/repository.mjs",
  ])
    cpSync(join(repository, file), join(clone, file));
  const manifest = JSON.parse(readFileSync(join(repository, "package.json"), "utf8")) as object;
  for (const [file, content] of Object.entries({
    "clone/package.json": JSON.stringify({
      ...manifest,
      dependencies: {},
      devDependencies: { typescript: "file:tool" },
    }),
    "clone/package-lock.json": '{ "lockfileVersion": 3 }',
    "clone/scripts/build.mjs": BUILD,
    "clone/tool/package.json": '{ "name": "typescript", "version": "1.0.0" }',
    "clone/tool/index.js": "",
    "project/package.json": "{}",
    "global/lib/.keep": "",
  })) {
    mkdirSync(dirname(join(path, file)), { recursive: true });
    writeFileSync(join(path, file), content);
  }
  const env = {
    PATH: process.env.PATH,
    HOME: path,
    URL: gitUrlOf(clone, join(path, "origin.git")),
    npm_config_prefix: join(path, "global"),
    npm_config_offline: "true",
    npm_config_update_notifier: "false",
  };
  return {
    clone,
    shell: (line) => spawnSync("sh", ["-c", line], { cwd: join(path, "project"), env, encoding: "utf8" }),
  };
}

for (const [line, program] of Object.entries({
  'npm install "$URL" && node_modules/.bin/etcdctl': "etcdctl",
  'npx --yes "$URL"': "etcd",
  "cd ../clone && npm install -g . && ../global/bin/etcdutl": "etcdutl",
}))
  test(line, (t) => {
    const { stdout, stderr } = machine(t).shell(line);
    assert.ok(stdout.endsWith(`${program} runs\n`), stdout + stderr);
  });

test("a global install from a git URL, which npm would break, fails with a command that works", (t) => {
  const { shell } = machine(t);
  const { status, stderr } = shell('npm install -g "$URL"');
  assert.equal(status, 1);
  const command = /npm install -g "\$\(.*/.exec(stderr);
  assert.ok(command !== null, stderr);
  assert.match(shell(`${command[0]} && ../global/bin/etcdctl`).stdout, /etcdctl runs\n$/);
});

test("installing the dependencies of a clone builds nothing", (t) => {
  const { clone, shell } = machine(t);
  assert.equal(shell("cd ../clone && npm install --omit=dev").status, 0);
  assert.equal(existsSync(join(clone, "dist")), false);
});
