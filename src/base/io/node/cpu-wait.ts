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
  /** For comparison, the CPU time that the process has used, in all its threads. */
  readonly ranMs: number;
  /** Reads the lowest CPU limit of those cgroups, in cores. Infinity if there is none. It can change at any time. */
  readLimit(): number;
}

/** Returns a function that reads the totals. That function returns undefined if the OS does not report them. */
export function cpuWaitReader(read: typeof systemText = systemText): () => CpuWait | undefined {
  const throttledMsOf = (group: string): number | undefined => {
    const [, unit, throttled] = /^throttled_(usec|time) (\d+)$/m.exec(read(`${group}/cpu.stat`) ?? "") ?? [];
    return throttled === undefined ? undefined : Number(throttled) / (unit === "usec" ? 1e3 : 1e6);
  };
  const { isV1, directories } = cgroupDirectories(read, "cpu");
  // A cgroup may be older than this process, so record its current total as the baseline.
  const groups = directories.flatMap((path) => {
    const startMs = throttledMsOf(path);
    return startMs === undefined ? [] : [{ path, startMs }];
  });
  const limitOf = (group: string): number => {
    // Without a limit, the quota is -1 in version 1 and "max" in version 2.
    const [quota, period] = (read(`${group}/${isV1 ? "cpu.cfs_quota_us" : "cpu.max"}`) ?? "").split(" ").map(Number);
    const limit = quota! > 0 ? quota! / (period ?? Number(read(`${group}/cpu.cfs_period_us`))) : 0;
    return limit || Number.POSITIVE_INFINITY;
  };
  const readLimit = (): number => Math.min(...groups.map(({ path }) => limitOf(path)));
  return () => {
    const queuedNs = /^\d+ (\d+) /.exec(read("/proc/self/schedstat") ?? "")?.[1];
    if (queuedNs === undefined && groups.length === 0) return undefined;
    const { user, system } = process.cpuUsage();
    return {
      ranMs: (user + system) / 1000,
      queuedMs: Number(queuedNs ?? 0) / 1e6,
      throttledMs: Math.max(0, ...groups.map(({ path, startMs }) => (throttledMsOf(path) ?? 0) - startMs)),
      readLimit,
    };
  };
}
