/** Memory that this process has and may have, also where Node does not say. */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";
import { resourceLimits } from "node:worker_threads";
import { cgroupMemoryLimit } from "./cgroup-memory.ts";
import { systemText } from "./system-text.ts";

const UNKNOWN: NodeJS.MemoryUsage = { rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 };

/** As `process.memoryUsage()`, which throws on a Linux without /proc; all 0 there. */
export function memoryUsage(): NodeJS.MemoryUsage {
  try {
    return process.memoryUsage();
  } catch {
    return UNKNOWN;
  }
}

/** Read once: budgets are fixed at the start. */
let groupLimitBytes: number | undefined;

/** Memory that this process may use, in bytes: the machine's, or less in a container with a limit. */
export function memoryLimit(): number {
  groupLimitBytes ??= cgroupMemoryLimit(systemText) ?? process.constrainedMemory();
  return Math.min(totalmem(), groupLimitBytes || Number.POSITIVE_INFINITY);
}

export interface MemoryLimits {
  /** See {@link memoryLimit}. */
  readonly memoryBytes: number;
  /** What objects that last may take of it on V8's heap. */
  readonly heapBytes: number;
}

/**
 * The limit that V8 tells includes the young generation, which does not shrink with the old one: 48 MiB in Node 20, 192
 * in Node 24.
 */
export function memoryLimits(): MemoryLimits {
  const memoryBytes = memoryLimit();
  const chosenBytes = chosenOldSpaceBytes([process.env.NODE_OPTIONS ?? "", ...process.execArgv], memoryBytes);
  // In a worker thread too, the options of the process go first.
  const workerBytes = (resourceLimits.maxOldGenerationSizeMb ?? Number.POSITIVE_INFINITY) * 2 ** 20;
  const oldBytes = Number.isFinite(chosenBytes) ? chosenBytes : workerBytes;
  return { memoryBytes, heapBytes: Math.min(getHeapStatistics().heap_size_limit, oldBytes) };
}

/**
 * Of the last `--max-old-space-size-percentage` among Node's options, or else of the last `--max-old-space-size`;
 * Infinity without one.
 */
export function chosenOldSpaceBytes(options: readonly string[], memoryBytes: number): number {
  const last = (option: RegExp): number => Number([...options.join(" ").matchAll(option)].at(-1)?.[1]);
  const percent = last(/--max[-_]old[-_]space[-_]size[-_]percentage[= ]([\d.]+)/g);
  const megabytes = last(/--max[-_]old[-_]space[-_]size=(\d+)/g);
  return Math.floor((memoryBytes * percent) / 100) || megabytes * 2 ** 20 || Number.POSITIVE_INFINITY;
}
