// Runs test files with node:test and reports on each when it finishes.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync } from "node:fs";
import { text as readText } from "node:stream/consumers";
import { runConcurrently } from "./run-concurrently.mjs";

/** A test that hangs is named in place of holding up everything. */
const TEST_TIMEOUT_MS = 900_000;
/** Skip reasons that mean a missing program, unlike those that name a limit of the machine, such as no IPv6. */
const MISSING_PROGRAM = /\bnot (built|installed)\b/;
/** Collects the beginning of each file's failures. Runners inside tests do not inherit it. */
const FAILURE_LOG = process.env.ETCD_TS_FAILURE_LOG;
/** Set by the `npm run` around the tests, and not meant for the npm commands in them. */
const NPM_RUN = /^npm_(command$|lifecycle_|package_|config_(loglevel|local_prefix)$)/;

/**
 * Prints a line for each file with its failures, then what was skipped and "N passed, N failed". Sets the exit code.
 * `files` are relative to `root`. Those whose path contains a part in `alone` run last, one at a time.
 */
export async function runTestFiles(root, files, alone = []) {
  const results = [];
  const runAndReport = async (file) => {
    const result = await run(root, file);
    results.push(result);
    const position = String(results.length).padStart(String(files.length).length);
    const seconds = result.seconds.toFixed(1).padStart(5);
    const source = file.replace(/^build\/(.*)\.js$/, "$1.ts");
    console.log(`[${position}/${files.length}] ${statusOf(result)} ${seconds} s  ${source}`);
    if (result.failed === 0) return;
    const details = failures(result.tap) || result.tap;
    process.stdout.write(details);
    if (FAILURE_LOG !== undefined) appendFileSync(FAILURE_LOG, `${source}\n${details.slice(0, 1000)}\n`);
  };
  const runsAlone = (file) => alone.some((part) => file.includes(part));
  await runConcurrently(
    files.filter((file) => !runsAlone(file)),
    runAndReport,
  );
  for (const file of files.filter(runsAlone)) await runAndReport(file);
  summarize(results);
}

/** Settings of etcd in the shell would reach the programs under test, and gRPC clients would proxy even loopback. */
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

async function run(root, file) {
  const startMs = performance.now();
  const args = ["--test", "--test-reporter=tap", `--test-timeout=${TEST_TIMEOUT_MS}`, file];
  const child = spawn(process.execPath, args, {
    cwd: root,
    env: testEnvironment(),
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [tap, [code]] = await Promise.all([readText(child.stdout), once(child, "close")]);
  return { ...parseTap(tap, code), tap, seconds: (performance.now() - startMs) / 1000 };
}

/** In CI, a test that was skipped for a missing program has failed. */
function parseTap(tap, code) {
  const count = (name) => Number([...tap.matchAll(new RegExp(`^# ${name} (\\d+)$`, "gm"))].at(-1)?.[1] ?? 0);
  const [skips, missing] = [[], []];
  for (const [, name, reason] of tap.matchAll(/^\s*ok \d+ - (.*) # SKIP(.*)$/gm))
    (process.env.CI && MISSING_PROGRAM.test(reason) ? missing : skips).push(`${name}:${reason}`);
  return {
    passed: count("pass"),
    failed: Math.max(count("fail") + count("cancelled") + missing.length, code === 0 ? 0 : 1),
    failedNames: [...Array.from(tap.matchAll(/^\s*not ok \d+ - (.*)$/gm), ([, name]) => name), ...missing],
    skips,
  };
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
