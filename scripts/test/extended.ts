/** Runs the suites outside the gate one after another, whatever fails, and ends with one table. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { appendFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { repository } from "../../test/support/repository.ts";
import { installPrograms, refreshDist } from "../prepare.ts";
import { type TestFile, testFiles } from "./catalog.ts";
import { judge, type Outcome, outcomeTable, SavedOutcomes, sourcesId } from "./outcomes.ts";
import { runFile } from "./run-file.ts";
import { schedule } from "./schedule.ts";
import { SUITE_NAMES, type Suite, suitesOf } from "./suites.ts";

const FOLDER = ".tmp/extended";

export interface ExtendedOptions {
  readonly suites: readonly string[];
  readonly words: readonly string[];
  readonly isResumed: boolean;
  readonly nodeOptions: readonly string[];
}

type Report = (row: string, outcome: Outcome) => void;

const namesOf = ({ rows }: Suite): string[] => (typeof rows === "string" ? [rows] : rows.map(({ path }) => path));

/** Sets the exit code to 1 unless every chosen row has passed. */
export async function runExtended({ suites, words, isResumed, nodeOptions }: ExtendedOptions): Promise<void> {
  const unknownSuite = suites.find((name) => !SUITE_NAMES.includes(name));
  if (unknownSuite !== undefined)
    throw new Error(`unknown suite "${unknownSuite}"; the suites are ${SUITE_NAMES.join(", ")}`);
  const chosen = suitesOf(testFiles()).filter(({ name }) => suites.includes(name));
  const unknownWord = words.find((word) => !chosen.flatMap(namesOf).some((row) => row.includes(word)));
  if (unknownWord !== undefined) throw new Error(`no row of ${suites.join(", ")} matches "${unknownWord}"`);
  const rowsOf = (suite: Suite): string[] =>
    namesOf(suite).filter((row) => words.length === 0 || words.some((word) => row.includes(word)));

  mkdirSync(join(repository, FOLDER), { recursive: true });
  // A run of some tests of a file says nothing about the whole file.
  const sources = [sourcesId(repository), ...nodeOptions].join(" ");
  const saved = new SavedOutcomes({ path: join(repository, FOLDER, "outcomes.json"), sources });
  const report: Report = (row, outcome) => {
    saved.set(row, outcome);
    console.log(`${outcome.status}: ${row} (${outcome.seconds.toFixed(0)} s; ${outcome.note})`);
  };
  for (const suite of chosen) {
    const rows = rowsOf(suite).filter((row) => !isResumed || saved.get(row)?.status !== "passed");
    if (rows.length === 0) continue;
    console.log(`== ${suite.name}`);
    if (typeof suite.rows === "string") report(suite.rows, await runProgram(suite.rows));
    else
      await runSuite(
        suite,
        suite.rows.filter(({ path }) => rows.includes(path)),
        nodeOptions,
        report,
      );
  }
  const table = chosen.flatMap((suite) =>
    rowsOf(suite).map((name) => ({ suite: suite.name, name, ...saved.get(name)! })),
  );
  console.log(`\n${outcomeTable(table)}`);
  if (table.some(({ status }) => status !== "passed")) process.exitCode = 1;
}

async function runSuite(
  suite: Suite,
  files: TestFile[],
  nodeOptions: readonly string[],
  report: Report,
): Promise<void> {
  const reportAll = (status: Outcome["status"], note: string): void => {
    for (const { path } of files) report(path, { status, seconds: 0, note });
  };
  const reason = await suite.unmetRequirement?.();
  if (reason !== undefined) return reportAll("could not run", reason);
  const groups = [...new Set(files.flatMap(({ programs }) => programs))];
  if (groups.length > 0 && !(await installPrograms(groups)))
    return reportAll("could not run", "a program could not be installed");
  let variables: NodeJS.ProcessEnv;
  try {
    await refreshDist({ quick: false });
    variables = { ETCD_TS_EXTENDED: "1", ...(await suite.prepare?.()) };
  } catch (error) {
    return reportAll("failed", (error as Error).message);
  }
  await schedule(files, async (file) => {
    const log = join(FOLDER, `${file.path.replaceAll("/", "-")}.log`);
    console.log(`started: ${file.path} (its output is in ${log})`);
    writeFileSync(join(repository, log), "");
    const onOutput = (text: string): void => appendFileSync(join(repository, log), text);
    const result = await runFile(file, { nodeOptions, variables, onOutput });
    onOutput(result.details);
    process.stdout.write(result.details);
    report(file.path, judge(result));
  });
}

async function runProgram(path: string): Promise<Outcome> {
  const startMs = performance.now();
  const [code, signal] = await once(spawn(process.execPath, [path], { cwd: repository, stdio: "inherit" }), "exit");
  const status = code === 0 ? "passed" : code === 2 ? "could not run" : "failed";
  return { status, seconds: (performance.now() - startMs) / 1000, note: `exited with ${code ?? signal}` };
}
