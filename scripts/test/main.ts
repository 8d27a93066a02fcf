/** The test runner behind `npm test`, `.ci/run` and `npm run test:extended` (docs/internals/testing.md). See USAGE. */
import { existsSync, mkdtempDisposableSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, relative, resolve } from "node:path";
import { parseArgs } from "node:util";
import { repository } from "../../test/support/repository.ts";
import { build, installPrograms, refreshDist } from "../prepare.ts";
import { select, testFiles } from "./catalog.ts";
import { recordDurations } from "./durations.ts";
import { runExtended } from "./extended.ts";
import { signalFiles } from "./run-file.ts";
import { runFiles } from "./run-files.ts";
import { SUITE_NAMES } from "./suites.ts";

const USAGE = `usage: npm test -- [OPTION...] [WORD|FILE...]
  (nothing)                   the quick files
  WORD                        the files whose path contains it, if they need only Node.js
  FILE                        that file, of any kind
  --gate                      all files of the gate, or those that match a word
  --test-name-pattern=REGEX   only these tests of each file
  --record                    write the durations to test/durations.txt

usage: npm run test:extended -- [OPTION...] [WORD...]
  (nothing)                   everything outside the gate
  WORD                        the rows whose name contains it
  --suite=NAME                one of ${SUITE_NAMES.join(", ")}; may be repeated
  --resume                    skip the rows that have passed on the same sources
  --test-name-pattern=REGEX   only these tests of each file`;

const COMMON_OPTIONS = { "test-name-pattern": { type: "string" }, help: { type: "boolean" } } as const;

function nodeOptionsOf(values: { "test-name-pattern"?: string }): string[] {
  return values["test-name-pattern"] === undefined ? [] : [`--test-name-pattern=${values["test-name-pattern"]}`];
}

/** npm runs scripts in the root, but a file is named from where the user stands. */
function fromRoot(word: string): string {
  const path = resolve(process.env["INIT_CWD"] ?? ".", word);
  return word.endsWith(".test.ts") && existsSync(path) ? relative(repository, path) : word;
}

async function test(args: string[]): Promise<void> {
  const options = { ...COMMON_OPTIONS, gate: { type: "boolean" }, record: { type: "boolean" } } as const;
  const { values, positionals } = parseArgs({ args, options, allowPositionals: true });
  if (values.help) return console.log(USAGE);
  const nodeOptions = nodeOptionsOf(values);
  if (values.record && nodeOptions.length > 0) throw new Error("--record measures whole files: omit the pattern");
  const files = select(testFiles(), positionals.map(fromRoot), values.gate === true);
  const groups = [...new Set(files.flatMap((file) => file.programs))];
  const installed = groups.length === 0 ? Promise.resolve(true) : installPrograms(groups);
  const isSingle = files.length === 1;
  const built = positionals.length === 0 ? build() : refreshDist({ quick: isSingle && groups.length === 0 });
  const output = isSingle ? { onOutput: (text: string) => void process.stdout.write(text) } : {};
  const [results] = await Promise.all([runFiles(files, { built, installed, nodeOptions, ...output }), built]);
  if (!(await installed) && process.env["CI"]) process.exitCode = 1;
  const whole = results.filter(({ failed, passed }) => failed === 0 && passed > 0);
  if (values.record) recordDurations(new Map(whole.map(({ file, seconds }) => [file.path, seconds])));
}

async function extended(args: string[]): Promise<void> {
  const options = {
    ...COMMON_OPTIONS,
    suite: { type: "string", multiple: true },
    resume: { type: "boolean" },
  } as const;
  const { values, positionals: words } = parseArgs({ args, options, allowPositionals: true });
  if (values.help) return console.log(USAGE);
  const [suites, isResumed] = [values.suite ?? SUITE_NAMES, values.resume === true];
  await runExtended({ suites, words, isResumed, nodeOptions: nodeOptionsOf(values) });
}

function exit(code: number): never {
  signalFiles("SIGTERM");
  process.exit(code);
}

// Test files keep here what they build for each other.
const runFolder = mkdtempDisposableSync(join(tmpdir(), "etcd-ts-run-"));
process.env["ETCD_TS_RUN_FOLDER"] = runFolder.path;
process.on("exit", () => runFolder.remove());
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => exit(1));
const args = process.argv.slice(2);
await (args[0] === "--extended" ? extended(args.slice(1)) : test(args)).catch((error: Error) => {
  console.error(error.message);
  exit(2);
});
