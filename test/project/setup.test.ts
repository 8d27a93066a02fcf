/** What `npm start` and `npm test` install in a clone. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { cpSync, existsSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { repository } from "../support/repository.ts";
import { scratchFolder } from "../support/scratch-folder.ts";

test("the build tools are installed in production mode too, and where only the other dependencies were installed", (t) => {
  const root = scratchFolder(t);
  const write = (file: string, content: object): void => writeFileSync(join(root, file), JSON.stringify(content));
  const project = { name: "clone", version: "1.0.0", devDependencies: { typescript: "file:compiler" } };
  const compiler = { name: "typescript", version: "1.0.0" };
  mkdirSync(join(root, "compiler"));
  write("compiler/package.json", compiler);
  write("package.json", project);
  const link = { resolved: "compiler", link: true, dev: true };
  const packages = { "": project, compiler: { ...compiler, dev: true }, "node_modules/typescript": link };
  write("package-lock.json", { name: "clone", version: "1.0.0", lockfileVersion: 3, requires: true, packages });
  for (const file of ["scripts/setup.mjs", "scripts/node-version.mjs"]) cpSync(file, join(root, file));
  const run = (program: string, args: readonly string[]): void => {
    const ran = spawnSync(program, args, {
      cwd: root,
      env: { ...process.env, NODE_ENV: "production" },
      encoding: "utf8",
    });
    assert.equal(ran.status, 0, ran.stderr);
  };

  run("npm", ["install", "--offline", "--no-audit", "--no-fund"]);
  assert.ok(!existsSync(join(root, "node_modules/typescript")));
  run(process.execPath, ["scripts/setup.mjs"]);
  assert.ok(existsSync(join(root, "node_modules/typescript")));
});

test("the lock file lists the prebuilt binaries of every platform, as `npm ci` requires", () => {
  const { packages } = JSON.parse(readFileSync(join(repository, "package-lock.json"), "utf8")) as {
    packages: Record<string, { optionalDependencies?: object }>;
  };
  const missing = Object.entries(packages).flatMap(([path, { optionalDependencies = {} }]) =>
    Object.keys(optionalDependencies).filter(
      (name) => !(`node_modules/${name}` in packages || `${path}/node_modules/${name}` in packages),
    ),
  );
  assert.deepEqual(missing, []);
});
