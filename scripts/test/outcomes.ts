/** The outcome of each row outside the gate: how it is judged, kept for `--resume`, and printed. */
import { execFileSync } from "node:child_process";
import { existsSync, mkdtempDisposableSync, readFileSync, renameSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Counts } from "./tap.ts";

export interface Outcome {
  readonly status: "passed" | "failed" | "could not run";
  readonly seconds: number;
  readonly note: string;
}

/** A file has passed only if all of its tests ran. */
export function judge({ passed, failed, failedNames, skips, seconds }: Counts & { seconds: number }): Outcome {
  if (failed > 0) return { status: "failed", seconds, note: `${failed} of ${passed + failed}: ${failedNames[0]}` };
  if (skips.length > 0)
    return { status: "could not run", seconds, note: `${skips.length} of ${passed + skips.length}: ${skips[0]}` };
  if (passed === 0) return { status: "could not run", seconds, note: "no test ran" };
  return { status: "passed", seconds, note: `${passed} ${passed === 1 ? "test" : "tests"}` };
}

/** Git's ID of the files in a working tree, committed or not, apart from the ignored ones. */
export function sourcesId(root: string): string {
  using folder = mkdtempDisposableSync(join(tmpdir(), "etcd-ts-index-"));
  const options = { cwd: root, env: { ...process.env, GIT_INDEX_FILE: join(folder.path, "index") } };
  execFileSync("git", ["add", "--all"], options);
  return execFileSync("git", ["write-tree"], options).toString().trim();
}

/** The latest outcome of each row, in a file. An outcome counts only for the sources that it was seen on. */
export class SavedOutcomes {
  readonly #path: string;
  readonly #sources: string;

  constructor({ path, sources }: { path: string; sources: string }) {
    this.#path = path;
    this.#sources = sources;
  }

  get(row: string): Outcome | undefined {
    const saved = this.#read()[row];
    return saved?.sources === this.#sources ? saved.outcome : undefined;
  }

  set(row: string, outcome: Outcome): void {
    const rows = { ...this.#read(), [row]: { sources: this.#sources, outcome } };
    writeFileSync(`${this.#path}.new`, JSON.stringify(rows, undefined, 2));
    renameSync(`${this.#path}.new`, this.#path);
  }

  #read(): Record<string, { sources: string; outcome: Outcome }> {
    return existsSync(this.#path) ? JSON.parse(readFileSync(this.#path, "utf8")) : {};
  }
}

/** A Markdown table of the rows, and a line that counts them. */
export function outcomeTable(rows: readonly (Outcome & { suite: string; name: string })[]): string {
  const cells = [
    ["suite", "row", "outcome", "seconds", "note"],
    ["---", "---", "---", "---", "---"],
    ...rows.map(({ suite, name, status, seconds, note }) => [suite, name, status, seconds.toFixed(0), note]),
  ];
  const widths = [0, 1, 2, 3].map((column) => Math.max(...cells.map((line) => line[column]!.length)));
  const text = (cell: string, column: number): string =>
    cell
      .replace(/\s+/g, " ")
      .replaceAll("|", "\\|")
      .padEnd(widths[column] ?? 0);
  const count = (wanted: Outcome["status"]): string =>
    `${rows.filter(({ status }) => status === wanted).length} ${wanted}`;
  const lines = cells.map((line) => `| ${line.map(text).join(" | ")} |`);
  return `${lines.join("\n")}\n\n${count("passed")}, ${count("failed")}, ${count("could not run")}`;
}
