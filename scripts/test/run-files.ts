/** Runs test files, and reports on each when it finishes. */
import type { TestFile } from "./catalog.ts";
import { type FileOptions, type FileResult, runFile } from "./run-file.ts";
import { type Preparations, schedule } from "./schedule.ts";

/** The start of each failure is printed again at the end, where a shortened log still has it. */
const REPEATED_CHARACTERS_MAX = 1000;

/** Prints a line for each file with its failures, then the skips and "N passed, N failed". Sets the exit code. */
export async function runFiles(
  files: readonly TestFile[],
  options: FileOptions & Preparations = {},
): Promise<FileResult[]> {
  const results: FileResult[] = [];
  const runAndReport = async (file: TestFile): Promise<void> => {
    const result = await runFile(file, options);
    results.push(result);
    const position = String(results.length).padStart(String(files.length).length);
    const status = result.failed > 0 ? "FAIL" : result.passed > 0 ? "ok  " : "skip";
    console.log(`[${position}/${files.length}] ${status} ${result.seconds.toFixed(1).padStart(5)} s  ${file.path}`);
    process.stdout.write(result.details);
  };
  await schedule(files, runAndReport, options);
  summarize(results);
  return results;
}

function summarize(results: readonly FileResult[]): void {
  const skips = results.flatMap((result) => result.skips);
  const total = (name: "passed" | "failed"): number => results.reduce((sum, result) => sum + result[name], 0);
  const [passed, failed] = [total("passed"), total("failed")];
  for (const { file, details } of results.slice(0, -1))
    if (details !== "") console.log(`${file.path}\n${details.slice(0, REPEATED_CHARACTERS_MAX)}`);
  for (const skip of skips) console.log(`skipped: ${skip}`);
  for (const name of results.flatMap((result) => result.failedNames)) console.log(`failed: ${name}`);
  console.log(`${passed} passed, ${failed} failed${skips.length > 0 ? `, ${skips.length} skipped` : ""}`);
  if (failed > 0 || passed === 0) process.exitCode = 1;
}
