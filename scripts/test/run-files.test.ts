/** What the runner reports as passed and as failed. */
import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, test } from "node:test";

const runner = import.meta.resolve("./run-files.ts");
let root: string;
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "runner-"));
});
afterEach(() => rmSync(root, { recursive: true, force: true }));

/** Runs test files with these bodies, which may say "alone" or "background"; gives the last line and the exit code. */
function run(...bodies: readonly string[]): {
  readonly last: string;
  readonly out: string;
  readonly code: number | null;
} {
  const files = bodies.map((body, i) => {
    const path = join(root, `${i}.test.mjs`);
    const head = `import { describe, it, test } from "node:test";\nprocess.chdir(import.meta.dirname);\n`;
    writeFileSync(path, head + body);
    const programs = body.includes("program") ? ["default"] : [];
    return { path, programs, isAlone: body.includes("alone"), isBackground: body.includes("background") };
  });
  // The installation ends when a test creates the file "compiled", or at once.
  const script = `import { existsSync } from "node:fs";
import { setTimeout } from "node:timers/promises";
import { runFiles } from ${JSON.stringify(runner)};
const install = async () => { while (!existsSync(${JSON.stringify(join(root, "compiled"))})) await setTimeout(10); };
await runFiles(${JSON.stringify(files)}, { installed: ${bodies.join().includes("compiled")} && install() });`;
  const { NODE_TEST_CONTEXT: _, ...env } = process.env;
  const ran = spawnSync(process.execPath, ["--input-type=module", "--eval", script], { encoding: "utf8", env });
  return { last: ran.stdout.trimEnd().split("\n").at(-1)!, out: ran.stdout, code: ran.status };
}

test("counts what passed and names what was skipped", () => {
  const { last, out, code } = run(
    'test("a", () => {});\ntest("b", { skip: "no program" }, () => {});',
    'test("c", () => {});',
  );
  assert.deepEqual([last, code], ["2 passed, 0 failed, 1 skipped", 0]);
  assert.match(out, /^skipped: b: no program$/m);
});

test("one failure is enough, in a suite as well, and is printed with its error", () => {
  const { last, out, code } = run(
    'describe("suite", () => { it("bad", () => { throw new Error("not today"); }); });',
    'test("a", () => {});',
  );
  assert.deepEqual([last, code], ["1 passed, 1 failed", 1]);
  assert.match(out, /not ok 1 - bad/);
  assert.match(out, /not today/);
});

test("a file whose own after hook fails has failed", () => {
  const { last, code } = run('test("a", () => {});\ntest.after(() => { throw new Error("not clean"); });');
  assert.match(last, /^1 passed, [1-9] failed$/);
  assert.equal(code, 1);
});

test("a failed test's diagnostics, such as its seed, are printed with it", () => {
  const { out } = run(
    'test("bad", (t) => { t.diagnostic("SEED=7"); throw 1; });\ntest("good", (t) => t.diagnostic("SEED=8"));',
  );
  assert.match(out, /SEED=7/);
  assert.doesNotMatch(out, /SEED=8|good/);
});

test("failed test names are printed just above the last line, so that the tail of a log has them", () => {
  const { out } = run('test("bad", () => { throw new Error("not today"); });', 'test("worse", () => { throw 1; });');
  assert.deepEqual(out.trimEnd().split("\n").slice(-3, -1).sort(), ["failed: bad", "failed: worse"]);
});

test("no other file runs beside one that is alone, and the results of all count", () => {
  const files = 'import { accessSync, writeFileSync } from "node:fs";\n';
  const { last, code } = run(
    `${files}test("a", () => accessSync("done"));\ntest("bad", () => { throw 1; });`,
    `${files}test("alone", () => {});\nsetTimeout(() => writeFileSync("done", ""), 200);`,
  );
  assert.deepEqual([last, code], ["2 passed, 1 failed", 1]);
});

test("while programs are installed, only the files that need none run", () => {
  const files = 'import { accessSync, writeFileSync } from "node:fs";\n';
  const { last } = run(
    `${files}test("with a program", () => accessSync("compiled"));`,
    `${files}test("a", () => {});\nsetTimeout(() => writeFileSync("compiled", ""), 200);`,
  );
  assert.equal(last, "2 passed, 0 failed");
});

test("a file in the background has the lowest priority, runs beside one that is alone, and counts", () => {
  const imports = 'import { existsSync, writeFileSync } from "node:fs";\nimport { getPriority } from "node:os";\n';
  const meet = (own: string, other: string): string =>
    `writeFileSync("${own}", ""); while (!existsSync("${other}")) await new Promise((go) => setTimeout(go, 10));`;
  const { last, out } = run(
    `${imports}test("background", async () => { ${meet("a", "b")} throw new Error("priority " + getPriority()); });`,
    `${imports}test("alone", async () => { ${meet("b", "a")} });`,
  );
  assert.equal(last, "1 passed, 1 failed");
  assert.match(out, /priority 19/);
});

test("a file that cannot be loaded has failed, and its error is printed", () => {
  const { last, out } = run('import "./absent.mjs";', 'test("a", () => console.error("noise"));');
  assert.equal(last, "1 passed, 1 failed");
  assert.match(out, /Cannot find module .*absent/);
  assert.doesNotMatch(out, /noise/);
});

test("an error after a test's end fails its file", () => {
  const { code, out } = run('test("a", () => void setTimeout(() => Promise.reject(new Error("too late")), 50));');
  assert.equal(code, 1);
  assert.match(out, /too late.*^failed: \S+\/0.test.mjs exited with 1$/ms);
});

test("a test file that exits its process counts as failed", () => {
  assert.deepEqual(run("process.exit(3);", 'test("a", () => {});').code, 1);
});

test("etcd's environment variables are not passed to tests, and gRPC uses no proxy for this machine", (t) => {
  process.env.ETCD_NAME = "a";
  t.after(() => delete process.env.ETCD_NAME);
  const body =
    'if (process.env.ETCD_NAME || !process.env.no_grpc_proxy.includes("127.0.0.1")) throw new Error("seen");';
  assert.equal(run(`test("a", () => { ${body} });`).code, 0);
});

test("each file gets a progress line, and a failure is printed before later files finish", () => {
  const { out } = run('test("alone", () => { throw new Error("not today"); });', 'test("a", () => {});');
  assert.match(out, /^\[1\/2\] FAIL +[\d.]+ s {2}\S+\/0.*not today.*\n\[2\/2\] ok +[\d.]+ s {2}\S+\/1\.test/s);
});

test("a missing program is a failure in CI and a skip elsewhere", (t) => {
  const { env } = process;
  t.after(() => void (process.env = env));
  const body = `test("a", () => {});
test("b", { skip: "needs IPv6" }, () => {});
describe("c", { skip: "not installed here: age" }, () => {});`;
  const outcomes = ["", "true"].map((CI) => {
    process.env = { ...env, CI };
    const { last, code } = run(body);
    return [last, code];
  });
  assert.deepEqual(outcomes, [
    ["1 passed, 0 failed, 2 skipped", 0],
    ["1 passed, 1 failed, 1 skipped", 1],
  ]);
});
