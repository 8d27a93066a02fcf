/** Runs the built etcdctl for a benchmark, with its output in a file. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { closeSync, openSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { repository } from "../test/real/reference.ts";

const DOCTOR_WARNINGS = 4;
/** Linux. getrusage() would also count the parent's memory at the fork. */
const PEAK_PROBE = `data:text/javascript,import fs from "node:fs"; process.on("exit", () => fs.writeSync(2, fs.readFileSync("/proc/self/status")))`;

/** The CPU time of the child processes that have exited. Linux. */
export function commandCpuSeconds(): number {
  const fields = readFileSync("/proc/self/stat", "utf8").split(") ")[1]!.split(" ");
  return (Number(fields[13]) + Number(fields[14])) / 100;
}

export async function timedEtcdctl(
  args: readonly string[],
  outputPath: string,
): Promise<{ seconds: number; peakMb: number }> {
  const output = openSync(outputPath, "w");
  const start = performance.now();
  const words = ["--import", PEAK_PROBE, join(repository, "dist/cli/etcdctl.js"), "--command-timeout=60s", ...args];
  const child = spawn(process.execPath, words, { stdio: ["ignore", output, "pipe"] });
  closeSync(output);
  const [stderr] = await Promise.all([text(child.stderr!), once(child, "exit")]);
  assert.ok(child.exitCode === 0 || child.exitCode === DOCTOR_WARNINGS, stderr);
  return {
    seconds: (performance.now() - start) / 1000,
    peakMb: (Number(/VmHWM:\s*(\d+)/.exec(stderr)![1]) * 1024) / 1e6,
  };
}
