/** Runs one section's benchmark in a process group and a temporary folder of its own, and leaves neither behind. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, mkdtempSync, openSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { delimiter, dirname, join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { repository } from "../../test/support/repository.ts";
import { missingFigures, type Sample } from "./render.ts";
import type { Section } from "./sections.ts";

/** The time that a stopped benchmark gets to remove its mounts, namespaces and control groups. */
const CLEANUP_MS = 8000;

export interface SectionOptions {
  /** The Node.js that runs the benchmark, and through it the servers. */
  readonly node: string;
  readonly logFile: string;
  readonly limitSeconds: number;
  readonly signal: AbortSignal;
}

/** A failure's text is worded so that it can be printed after the section's name. */
export async function runSection(
  { name, file, args, ignoresExitCode }: Section,
  { node, logFile, limitSeconds, signal }: SectionOptions,
): Promise<{ samples: Sample[] } | { failure: string }> {
  const folder = mkdtempSync(join(tmpdir(), "report-"));
  const samplesFile = join(folder, "samples.jsonl");
  writeFileSync(samplesFile, "");
  const log = openSync(logFile, "w");
  const path = `${dirname(node)}${delimiter}${process.env["PATH"]}`;
  const child = spawn(node, [join("bench", file), ...args], {
    cwd: repository,
    env: { ...process.env, PATH: path, TMPDIR: folder, BENCH_FIGURES: samplesFile },
    stdio: ["ignore", log, log],
    detached: true,
  });
  closeSync(log);
  let isLate = false;
  const killGroup = (by: NodeJS.Signals): void => {
    try {
      if (child.pid !== undefined) process.kill(-child.pid, by);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "ESRCH") throw error;
    }
  };
  let killTimer: NodeJS.Timeout | undefined;
  const stop = (): void => {
    killGroup("SIGTERM");
    killTimer ??= setTimeout(killGroup, CLEANUP_MS, "SIGKILL");
  };
  const timer = setTimeout(() => {
    isLate = true;
    stop();
  }, 1000 * limitSeconds);
  signal.addEventListener("abort", stop);
  try {
    const [code, endedBy] = (await once(child, "exit")) as [number | null, string | null];
    if (signal.aborted) return { failure: "was interrupted" };
    if (isLate) return { failure: `did not finish in ${Math.round(limitSeconds)} s` };
    if (code !== 0 && !(code === 1 && ignoresExitCode)) return { failure: `exited with ${endedBy ?? `code ${code}`}` };
    const lines = readFileSync(samplesFile, "utf8").split("\n").slice(0, -1);
    const samples = lines.map((line) => JSON.parse(line) as Sample);
    const [missing] = missingFigures(name, samples);
    return missing === undefined ? { samples } : { failure: `did not report "${missing}"` };
  } finally {
    clearTimeout(timer);
    clearTimeout(killTimer);
    signal.removeEventListener("abort", stop);
    killGroup("SIGKILL");
    // Killed servers must release their ports and files before the next section starts.
    await sleep(500);
    rmSync(folder, { recursive: true, force: true, maxRetries: 10 });
  }
}
