// Runs test files with node:test; the runner behind `npm test` and the suites with real programs.
import { spawn } from "node:child_process";
import { existsSync, readdirSync } from "node:fs";
import { join } from "node:path";

/** A test that hangs is named in place of holding up everything. */
const TEST_TIMEOUT_MS = 900_000;

/**
 * Compiled test files below `folder` of `root` whose path there contains one of the parts (all where none is given) and does not begin with `except`.
 * Ends this program when there are none.
 */
export function testFiles(root, folder, parts, except) {
  const names = existsSync(join(root, folder)) ? readdirSync(join(root, folder), { recursive: true }) : [];
  const files = names
    .filter((name) => name.endsWith(".test.js") && !(except && name.startsWith(except)))
    .filter((name) => parts.length === 0 || parts.some((part) => name.includes(part)));
  if (files.length > 0) return files.sort().map((name) => join(folder, name));
  console.error(`no test file below ${folder} matches "${parts.join(" ")}"`);
  process.exit(1);
}

/**
 * Prints what failed and what was skipped, then "N passed, N failed" on a line of its own, and sets the exit code.
 * `files` are paths relative to `root`. They run two at a time, and then one by one those whose path contains a part in `alone`.
 */
export async function runTestFiles(root, files, alone = []) {
  const runsAlone = (file) => alone.some((part) => file.includes(part));
  const [single, paired] = [files.filter(runsAlone), files.filter((file) => !runsAlone(file))];
  const runs = [];
  if (paired.length > 0) runs.push(await run(root, paired, 2));
  if (single.length > 0) runs.push(await run(root, single, 1));
  const tap = runs.map((each) => each.tap).join("");
  const count = (name) => runs.reduce((sum, each) => sum + countOf(each.tap, name), 0);
  const [passed, failed, skipped] = [count("pass"), count("fail") + count("cancelled"), count("skipped")];
  const hasFailed = failed > 0 || runs.some(({ code }) => code !== 0);
  if (hasFailed) process.stdout.write(failures(tap) || tap);
  for (const [, name, why] of tap.matchAll(/^\s*ok \d+ - (.*) # SKIP(.*)$/gm)) console.log(`skipped: ${name}:${why}`);
  for (const [, name] of tap.matchAll(/^\s*not ok \d+ - (.*)$/gm)) console.log(`failed: ${name}`);
  console.log(`${passed} passed, ${failed} failed${skipped > 0 ? `, ${skipped} skipped` : ""}`);
  process.exitCode = hasFailed || passed === 0 ? 1 : 0;
}

/** A number of the summary at the end of a run. */
function countOf(tap, name) {
  return Number([...tap.matchAll(new RegExp(`^# ${name} (\\d+)$`, "gm"))].at(-1)?.[1] ?? 0);
}

function run(root, files, concurrency) {
  const args = ["--test", "--test-reporter=tap", `--test-timeout=${TEST_TIMEOUT_MS}`];
  // Settings of etcd in the shell would reach the programs under test, and gRPC's clients ask a proxy for this machine too.
  const own = Object.entries(process.env).filter(([name]) => !/^ETCD(CTL)?_(?!TS_)/.test(name));
  const env = { ...Object.fromEntries(own), no_grpc_proxy: "127.0.0.1,localhost" };
  const child = spawn(process.execPath, [...args, `--test-concurrency=${concurrency}`, ...files], {
    cwd: root,
    env,
    stdio: ["ignore", "pipe", "inherit"],
  });
  let tap = "";
  child.stdout.setEncoding("utf8");
  child.stdout.on("data", (text) => {
    tap += text;
  });
  return new Promise((resolve) => {
    child.on("close", (code) => resolve({ code, tap }));
  });
}

/** The lines of what failed alone: the passing ones of thousands of tests hide the one that matters. */
function failures(tap) {
  const lines = tap.split("\n");
  let text = "";
  for (let i = 0; i < lines.length; i++) {
    if (!/^\s*not ok /.test(lines[i])) continue;
    text += `${lines[i]}\n`;
    const indent = /^\s*/.exec(lines[i])[0].length;
    // Its error is indented; its diagnostics, such as its seed, follow as comments.
    const isItsOwn = (line) => /^\s*/.exec(line)[0].length > indent || /^\s*# (?!Subtest:)/.test(line);
    for (let j = i + 1; j < lines.length && isItsOwn(lines[j]); j++) text += `${lines[j]}\n`;
  }
  return text;
}
