/** Memory that this process has and may have, also where Node does not say. */
import { totalmem } from "node:os";
import { getHeapStatistics } from "node:v8";

const UNKNOWN: NodeJS.MemoryUsage = { rss: 0, heapTotal: 0, heapUsed: 0, external: 0, arrayBuffers: 0 };

/** As `process.memoryUsage()`, which throws on a Linux without /proc; all 0 there. */
export function memoryUsage(): NodeJS.MemoryUsage {
  try {
    return process.memoryUsage();
  } catch {
    return UNKNOWN;
  }
}

/** Memory that this process may use, in bytes: the machine's, or less in a container with a limit. */
export function memoryLimit(): number {
  return Math.min(totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY);
}

export interface MemoryLimits {
  /** See {@link memoryLimit}. */
  readonly memoryBytes: number;
  /** What objects that last may take of it on V8's heap. */
  readonly heapBytes: number;
}

export function memoryLimits(): MemoryLimits {
  const oldBytes = chosenOldSpaceBytes([process.env.NODE_OPTIONS ?? "", ...process.execArgv]);
  return { memoryBytes: memoryLimit(), heapBytes: Math.min(getHeapStatistics().heap_size_limit, oldBytes) };
}

/**
 * Of the last `--max-old-space-size` among Node's options; Infinity without one. The limit that V8 tells includes the young generation, which that flag
 * does not make smaller: 48 MiB in Node 20, 192 in Node 24.
 */
export function chosenOldSpaceBytes(options: readonly string[]): number {
  const last = [...options.join(" ").matchAll(/--max[-_]old[-_]space[-_]size=(\d+)/g)].at(-1);
  return Number(last?.[1]) * 2 ** 20 || Number.POSITIVE_INFINITY;
}
