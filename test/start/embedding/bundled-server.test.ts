/** Programs that a bundler has combined with `etcd-ts/server` into one file. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { build } from "esbuild";
import { repository } from "../../support/repository.ts";

const execute = promisify(execFile);
const PROGRAMS = {
  esm: 'import { startEtcd } from "etcd-ts/server";',
  cjs: 'const { startEtcd } = require("etcd-ts/server");',
};

for (const format of ["esm", "cjs"] as const) {
  test(`a member runs inside a bundled program (${format})`, async () => {
    const folder = mkdtempSync(join(tmpdir(), "etcd-ts-bundled-"));
    try {
      mkdirSync(join(folder, "node_modules"));
      symlinkSync(repository, join(folder, "node_modules", "etcd-ts"));
      const program = `${PROGRAMS[format]}\nstartEtcd().then((etcd) => etcd.close()).then(() => console.log("served"));\n`;
      writeFileSync(join(folder, "program.js"), program);
      const output = join(folder, "alone", format === "esm" ? "program.mjs" : "program.cjs");
      const options = ["--bundle", "--platform=node", `--format=${format}`, `--outfile=${output}`, "--log-level=error"];
      await execute(join(repository, "node_modules", ".bin", "esbuild"), [join(folder, "program.js"), ...options]);
      rmSync(join(folder, "node_modules"), { recursive: true });
      const { stdout } = await execute(process.execPath, [output]);
      assert.equal(stdout, "served\n");
    } finally {
      rmSync(folder, { recursive: true, force: true });
    }
  });
}

test("the server's entry point for bundlers has nothing that webpack rewrites wrongly", () => {
  const text = readFileSync(join(repository, "dist", "server", "bundled.mjs"), "utf8");
  assert.ok(!text.includes('from "node:module"'), "an imported createRequire() becomes undefined");
  assert.ok(!text.includes("typeof __filename"), 'that becomes "string" in an ES module too');
});

test("a bundle has the client and Raft once, whether its parts import or require them", async () => {
  const contents = ["etcd-ts", "etcd-ts/client", "etcd-ts/raft"]
    .map((name, i) => `import * as imported${i} from "${name}"; console.log(isSame(imported${i}, require("${name}")));`)
    .concat("function isSame(one, other) { return Object.keys(one).every((name) => one[name] === other[name]); }")
    .join("\n");
  const stdin = { contents, resolveDir: repository };
  const { outputFiles } = await build({ stdin, bundle: true, platform: "node", format: "esm", write: false });
  const running = execute(process.execPath, ["--input-type=module"]);
  running.child.stdin!.end(outputFiles[0]!.text);
  assert.equal((await running).stdout, "true\ntrue\ntrue\n");
});
