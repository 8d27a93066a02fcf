/**
 * The time for which this process was ready to run and had no core. Linux only.
 * Formats: the kernel's scheduler/sched-stats.rst, sched-bwc.rst and admin-guide/cgroup-v2.rst.
 */
import { cgroupDirectories } from "./cgroup-memory.ts";
import { systemText } from "./system-text.ts";

/** Totals since the process started, or since its control group was made. */
export interface CpuWait {
  /** Of the main thread, behind other threads. */
  readonly queuedMs: number;
  /** Of its control group, which had used up its CPU limit. Many kernels count this in `queuedMs` too. */
  readonly throttledMs: number;
}

/** The result returns undefined where the system does not tell. */
export function cpuWaitReader(read: typeof systemText = systemText): () => CpuWait | undefined {
  const [group] = cgroupDirectories(read, "cpu").directories;
  return () => {
    const queuedNs = /^\d+ (\d+) /.exec(read("/proc/self/schedstat") ?? "")?.[1];
    const stat = group === undefined ? "" : (read(`${group}/cpu.stat`) ?? "");
    const [, unit, throttled] = /^throttled_(usec|time) (\d+)$/m.exec(stat) ?? [];
    if (queuedNs === undefined && throttled === undefined) return undefined;
    return {
      queuedMs: Number(queuedNs ?? 0) / 1e6,
      throttledMs: Number(throttled ?? 0) / (unit === "usec" ? 1e3 : 1e6),
    };
  };
}
