/** Statistics and formatting that the benchmarks share. */
import type { ChildProcess } from "node:child_process";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";

/** Field positions in /proc/PID/stat, counted from after the process name. Each is followed by its system time. */
const UTIME_FIELD = 11;
const CUTIME_FIELD = 13;

/** The CPU seconds of all threads of the process, including exited ones, in steps of 0.01. Linux. */
export function cpuSeconds({ child }: { readonly child: ChildProcess }): number {
  return userAndSystemSeconds(child.pid!, UTIME_FIELD);
}

/** Like {@link cpuSeconds}, for all child processes that have exited. */
export function endedChildrenCpuSeconds(): number {
  return userAndSystemSeconds(process.pid, CUTIME_FIELD);
}

function userAndSystemSeconds(pid: number, userField: number): number {
  const fields = readFileSync(`/proc/${pid}/stat`, "utf8").split(") ")[1]!.split(" ");
  return (Number(fields[userField]) + Number(fields[userField + 1])) / 100;
}

/** `share` is from 0 to 1. NaN without values. */
export function quantile(sorted: readonly number[], share: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
}

/** The median and the range. */
export function spread(values: readonly number[]): string {
  const sorted = values.toSorted((a, b) => a - b);
  const [median, least, most] = [0.5, 0, 1].map((share) => quantile(sorted, share).toFixed(1));
  return `${median} (${least} to ${most})`;
}

export const median = (all: readonly number[]): string => all.toSorted((a, b) => a - b)[all.length >> 1]!.toFixed(2);

/**
 * Prints a row for each figure and a column for each subject. The first subject is etcd; the others get a ratio to it.
 */
export function printBesideEtcd(
  title: string,
  subjects: readonly { readonly title: string }[],
  results: readonly Record<string, number>[],
): void {
  console.log(`\n| ${title} | ${subjects.map((subject) => subject.title).join(" | ")} |`);
  for (const [name, etcd] of Object.entries(results[0]!)) {
    const ratio = (value: number): string => (etcd === 0 ? "" : ` (${(value / etcd).toFixed(2)})`);
    const ours = results.slice(1).map((each) => each[name]!.toFixed(1) + ratio(each[name]!));
    console.log(`| ${name} | ${etcd.toFixed(1)} | ${ours.join(" | ")} |`);
  }
}

/**
 * Hands one round's figures to `npm run bench -- report`, which names a file of JSON lines in BENCH_FIGURES. NaN stands
 * for an operation that the server failed. Does nothing when a benchmark runs by itself.
 */
export function recordFigures(server: "etcd" | "ours", figures: Readonly<Record<string, number>>): void {
  const file = process.env["BENCH_FIGURES"];
  if (file !== undefined) appendFileSync(file, `${JSON.stringify({ server, figures })}\n`);
}

/** Resident memory of the process: current, and the peak since its start or {@link forgetPeak}. Linux. */
export function memoryMiB({ child }: { readonly child: ChildProcess }): { resident: number; peak: number } {
  const status = readFileSync(`/proc/${child.pid}/status`, "utf8");
  const field = (name: string): number => Number(new RegExp(`${name}:\\s+(\\d+)`).exec(status)![1]) / 1024;
  return { resident: field("VmRSS"), peak: field("VmHWM") };
}

/** Resets the peak to the current resident memory (proc(5)). */
export function forgetPeak({ child }: { readonly child: ChildProcess }): void {
  writeFileSync(`/proc/${child.pid}/clear_refs`, "5");
}

/** The first row has the titles. All columns but the first are aligned to the right. */
export function markdownTable([titles, ...rows]: readonly (readonly string[])[]): string {
  const alignments = titles!.map((_, at) => (at === 0 ? "---" : "---:"));
  return [titles!, alignments, ...rows].map((cells) => `| ${cells.join(" | ")} |`).join("\n");
}
