// Runs test files with node:test and reports on each when it finishes.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { constants, setPriority } from "node:os";
import { runConcurrently, runOnEachCore } from "./run-concurrently.mjs";

/** A file that hangs is reported after this time, instead of blocking the whole run. */
const FILE_TIMEOUT_MS = 900_000;
/** A file in the background gets almost no CPU for as long as the others use all cores. */
const BACKGROUND_TIMEOUT_MS = 2_700_000;
const STDERR_CHARACTERS_MAX = 4000;
/** Skip reasons that mean a missing program, unlike those that name a limit of the machine, such as no IPv6. */
const MISSING_PROGRAM = /\bnot (built|installed)\b/;
/** A log that collects the start of each test file's failure output. Runners inside tests do not inherit it. */
const FAILURE_LOG = process.env.ETCD_TS_FAILURE_LOG;
/** Variables that the enclosing `npm run` sets. They must not reach the npm commands that tests run. */
const NPM_RUN = /^npm_(command$|lifecycle_|package_|config_(loglevel|local_prefix)$)/;

/**
 * Prints a line for each file with its failures, then what was skipped and "N passed, N failed". Sets the exit code.
 * `files` are relative to `root`. Those that `isAlone` selects run after the others, one at a time. Those that
 * `isBackground` selects run beside both kinds at the lowest priority, and so use the CPU time that these leave.
 */
export async function runTestFiles(root, files, { isAlone = () => false, isBackground = () => false } = {}) {
  const results = [];
  const runAndReport = async (file) => {
    const result = await run(root, file, isBackground(file));
    results.push(result);
    const position = String(results.length).padStart(String(files.length).length);
    const seconds = result.seconds.toFixed(1).padStart(5);
    const source = file.replace(/^build\/(.*)\.js$/, "$1.ts");
    console.log(`[${position}/${files.length}] ${statusOf(result)} ${seconds} s  ${source}`);
    if (result.failed === 0) return;
    const details = (failures(result.tap) || result.tap) + result.stderr.slice(-STDERR_CHARACTERS_MAX);
    process.stdout.write(details);
    if (FAILURE_LOG !== undefined) appendFileSync(FAILURE_LOG, `${source}\n${details.slice(0, 1000)}\n`);
  };
  const background = runOnEachCore(files.filter(isBackground), runAndReport);
  await runConcurrently(
    files.filter((file) => !isAlone(file) && !isBackground(file)),
    runAndReport,
  );
  for (const file of files.filter(isAlone)) await runAndReport(file);
  await background;
  summarize(results);
}

/**
 * Removes etcd's variables, which would configure the programs under test, and proxy settings, which gRPC clients would
 * apply even to loopback.
 */
export function testEnvironment() {
  const { ETCD_TS_FAILURE_LOG: _, ...inherited } = process.env;
  const own = Object.entries(inherited).filter(([name]) => !/^ETCD(CTL)?_(?!TS_)/.test(name) && !NPM_RUN.test(name));
  return { ...Object.fromEntries(own), no_grpc_proxy: "127.0.0.1,localhost" };
}

function statusOf({ passed, failed }) {
  if (failed > 0) return "FAIL";
  return passed > 0 ? "ok  " : "skip";
}

function summarize(results) {
  const skips = results.flatMap((result) => result.skips);
  const [passed, failed] = ["passed", "failed"].map((name) => results.reduce((sum, result) => sum + result[name], 0));
  for (const skip of skips) console.log(`skipped: ${skip}`);
  for (const name of results.flatMap((result) => result.failedNames)) console.log(`failed: ${name}`);
  console.log(`${passed} passed, ${failed} failed${skips.length > 0 ? `, ${skips.length} skipped` : ""}`);
  process.exitCode = failed > 0 || passed === 0 ? 1 : 0;
}

/** Runs the file itself. `node --test` would only start it in a second process. */
async function run(root, file, isBackground) {
  const startMs = performance.now();
  const child = spawn(process.execPath, ["--test-reporter=tap", file], { cwd: root, env: testEnvironment() });
  if (isBackground) setPriority(child.pid, constants.priority.PRIORITY_LOW);
  let [tap, stderr] = ["", ""];
  child.stdout.setEncoding("utf8").on("data", (text) => (tap += text));
  child.stderr.setEncoding("utf8").on("data", (text) => (stderr += text));
  const timeoutMs = isBackground ? BACKGROUND_TIMEOUT_MS : FILE_TIMEOUT_MS;
  let problem;
  const timeout = setTimeout(() => {
    problem = `timed out after ${timeoutMs / 1000} s`;
    child.kill("SIGKILL");
    // The test's child processes may hold these pipes open.
    for (const stream of child.stdio) stream.destroy();
  }, timeoutMs);
  const [code, signal] = await once(child, "close");
  clearTimeout(timeout);
  if (code !== 0 && failures(tap) === "") problem ??= `exited with ${code ?? signal}`;
  if (problem !== undefined) {
    // An error outside any test appears as a TAP comment near the end.
    const lastLines = tap.split("\n").slice(-20);
    tap += `\nnot ok 0 - ${file} ${problem}\n${lastLines.map((line) => `  | ${line}\n`).join("")}`;
  }
  return {
    ...parseTap(tap, problem === undefined ? code : 1),
    tap,
    stderr,
    seconds: (performance.now() - startMs) / 1000,
  };
}

/** In CI, a test that was skipped for a missing program has failed. */
function parseTap(tap, code) {
  const count = (name) => Number([...tap.matchAll(new RegExp(`^# ${name} (\\d+)$`, "gm"))].at(-1)?.[1] ?? 0);
  const [skips, missing] = [[], []];
  for (const [, name, reason] of tap.matchAll(/^\s*ok \d+ - (.*) # SKIP(.*)$/gm))
    (process.env.CI && MISSING_PROGRAM.test(reason) ? missing : skips).push(`${name}:${reason}`);
  const failedNames = [...Array.from(tap.matchAll(/^\s*not ok \d+ - (.*)$/gm), ([, name]) => name), ...missing];
  // If a file's own `after` hook fails, Node reports it, but counts no failure and exits with 0.
  const hasFailed = code !== 0 || failedNames.length > 0;
  return {
    passed: count("pass"),
    failed: Math.max(count("fail") + count("cancelled") + missing.length, hasFailed ? 1 : 0),
    failedNames,
    skips,
  };
}

/** Extracts only the TAP lines of failed tests, which thousands of passing ones would otherwise hide. */
function failures(tap) {
  const lines = tap.split("\n");
  let text = "";
  for (let i = 0; i < lines.length; i++) {
    if (!/^\s*not ok /.test(lines[i])) continue;
    text += `${lines[i]}\n`;
    const indent = /^\s*/.exec(lines[i])[0].length;
    // A failed test's error is indented; its diagnostics, such as its seed, follow as TAP comments.
    const isItsOwn = (line) => /^\s*/.exec(line)[0].length > indent || /^\s*# (?!Subtest:)/.test(line);
    for (let j = i + 1; j < lines.length && isItsOwn(lines[j]); j++) text += `${lines[j]}\n`;
  }
  return text;
}
