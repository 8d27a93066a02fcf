/** Figures that benchmarks print, worked out alike in each. */
import type { ChildProcess } from "node:child_process";
import { readFileSync } from "node:fs";

/** Of all threads of the process, also those that have ended, in steps of 0.01. Linux. */
export function cpuSeconds({ child }: { readonly child: ChildProcess }): number {
  const fields = readFileSync(`/proc/${child.pid}/stat`, "utf8").split(") ")[1]!.split(" ");
  return (Number(fields[11]) + Number(fields[12])) / 100;
}

/** `share` is from 0 to 1. NaN without values. */
export function quantile(sorted: readonly number[], share: number): number {
  return sorted[Math.min(sorted.length - 1, Math.floor(sorted.length * share))] ?? Number.NaN;
}

export const median = (all: readonly number[]): string => all.toSorted((a, b) => a - b)[all.length >> 1]!.toFixed(2);
