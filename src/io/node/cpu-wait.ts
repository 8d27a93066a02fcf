/**
 * Measures how long this process was runnable but had no CPU. Linux only.
 * Formats: the kernel's scheduler/sched-stats.rst, sched-bwc.rst and admin-guide/cgroup-v2.rst.
 */
import { cgroupDirectories } from "./cgroup-memory.ts";
import { systemText } from "./system-text.ts";

/** The time spent waiting for a CPU, in total since the process started. */
export interface CpuWait {
  /** The time that the main thread waited in the scheduler's run queue. */
  readonly queuedMs: number;
  /**
   * The time that the process's cgroup or an ancestor (such as a pod or a systemd slice) was throttled by its CPU
   * limit. Many kernels include this in `queuedMs` too.
   */
  readonly throttledMs: number;
}

/** Returns a function that reads the totals. That function returns undefined if the OS does not report them. */
export function cpuWaitReader(read: typeof systemText = systemText): () => CpuWait | undefined {
  const throttledMsOf = (group: string): number | undefined => {
    const [, unit, throttled] = /^throttled_(usec|time) (\d+)$/m.exec(read(`${group}/cpu.stat`) ?? "") ?? [];
    return throttled === undefined ? undefined : Number(throttled) / (unit === "usec" ? 1e3 : 1e6);
  };
  // A cgroup may be older than this process, so record its current total as the baseline.
  const groups = cgroupDirectories(read, "cpu").directories.flatMap((path) => {
    const startMs = throttledMsOf(path);
    return startMs === undefined ? [] : [{ path, startMs }];
  });
  return () => {
    const queuedNs = /^\d+ (\d+) /.exec(read("/proc/self/schedstat") ?? "")?.[1];
    if (queuedNs === undefined && groups.length === 0) return undefined;
    return {
      queuedMs: Number(queuedNs ?? 0) / 1e6,
      throttledMs: Math.max(0, ...groups.map(({ path, startMs }) => (throttledMsOf(path) ?? 0) - startMs)),
    };
  };
}
