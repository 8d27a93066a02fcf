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

/** {@link memoryLimit}, and what V8's heap may take of it. */
export function memoryLimits(): { readonly memoryBytes: number; readonly heapBytes: number } {
  return { memoryBytes: memoryLimit(), heapBytes: getHeapStatistics().heap_size_limit };
}
