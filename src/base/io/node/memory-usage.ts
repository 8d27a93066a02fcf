/** This process's memory usage and memory limits, with fallbacks where Node does not report them. */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { resourceLimits } from "node:worker_threads";
import { cgroupMemoryLimit } from "./cgroup-memory.ts";
import { systemText } from "./system-text.ts";

const UNKNOWN: NodeJS.MemoryUsage = { rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 };

/** Like `process.memoryUsage()`, but returns zeros where that throws, as on Linux without /proc. */
export function memoryUsage(): NodeJS.MemoryUsage {
  try {
    return process.memoryUsage();
  } catch {
    return UNKNOWN;
  }
}

/** The cgroup's memory limit. It is read only once, because memory budgets are fixed at startup. */
let groupLimitBytes: number | undefined;

/**
 * Returns the bytes of memory that this process may use: the machine's memory, or the container's limit if that is
 * lower.
 */
export function memoryLimit(): number {
  groupLimitBytes ??= cgroupMemoryLimit(systemText) ?? process.constrainedMemory();
  return Math.min(totalmem(), groupLimitBytes || Number.POSITIVE_INFINITY);
}

export interface MemoryLimits {
  /** The memory that this process may use ({@link memoryLimit}). */
  readonly memoryBytes: number;
  /** The V8 heap space available for long-lived objects (the old generation). */
  readonly heapBytes: number;
}

/**
 * Returns the memory and heap limits. V8's `heap_size_limit` alone would be too high: it includes the young generation,
 * which does not shrink with the old one (up to 192 MiB).
 */
export function memoryLimits(): MemoryLimits {
  const memoryBytes = memoryLimit();
  const chosenBytes = chosenOldSpaceBytes([process.env.NODE_OPTIONS ?? "", ...process.execArgv], memoryBytes);
  // The process's options take precedence over a worker thread's resource limits.
  const workerBytes = (resourceLimits.maxOldGenerationSizeMb ?? Number.POSITIVE_INFINITY) * 2 ** 20;
  const oldBytes = Number.isFinite(chosenBytes) ? chosenBytes : workerBytes;
  return { memoryBytes, heapBytes: Math.min(getHeapStatistics().heap_size_limit, oldBytes) };
}

/**
 * Returns the old-space size set by Node's options: the last `--max-old-space-size-percentage`, or else the last
 * `--max-old-space-size`. Returns Infinity if neither is set.
 */
export function chosenOldSpaceBytes(options: readonly string[], memoryBytes: number): number {
  const last = (option: RegExp): number => Number([...options.join(" ").matchAll(option)].at(-1)?.[1]);
  const percent = last(/--max[-_]old[-_]space[-_]size[-_]percentage[= ]([\d.]+)/g);
  const megabytes = last(/--max[-_]old[-_]space[-_]size=(\d+)/g);
  return Math.floor((memoryBytes * percent) / 100) || megabytes * 2 ** 20 || Number.POSITIVE_INFINITY;
}
