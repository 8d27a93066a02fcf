/**
 * The time for which this process was ready to run and had no core. Linux only.
 * Formats: the kernel's scheduler/sched-stats.rst, sched-bwc.rst and admin-guide/cgroup-v2.rst.
 */
import { cgroupDirectories } from "./cgroup-memory.ts";
import { systemText } from "./system-text.ts";

/** Totals since the process started. */
export interface CpuWait {
  /** Of the main thread, behind other threads. */
  readonly queuedMs: number;
  /**
   * Of its control group or an ancestor, such as a pod or a systemd slice, which had used up its CPU limit. Many
   * kernels count this in `queuedMs` too.
   */
  readonly throttledMs: number;
}

/** The result returns undefined where the system does not tell. */
export function cpuWaitReader(read: typeof systemText = systemText): () => CpuWait | undefined {
  const throttledMsOf = (group: string): number | undefined => {
    const [, unit, throttled] = /^throttled_(usec|time) (\d+)$/m.exec(read(`${group}/cpu.stat`) ?? "") ?? [];
    return throttled === undefined ? undefined : Number(throttled) / (unit === "usec" ? 1e3 : 1e6);
  };
  // A group may be older than this process.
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
