/**
 * Forces garbage collections when the process is near its memory limit. V8 lets 64 MB of unreachable buffers accumulate
 * regardless of the limit, which a small or nearly full container cannot afford (ADR 0045).
 */
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { memoryLimit, memoryUsage } from "./memory-usage.ts";

const V8_DEAD_BYTES_MAX = 64 << 20;
/**
 * Near the memory limit, this much buffer growth triggers a collection. A collection pauses the process for about 1 ms
 * per MB of heap.
 */
const DEAD_BYTES_MAX = 12 << 20;

let isAllowed = false;
let collect: (() => void) | undefined;
/** The lowest buffer memory usage since the last collection, which estimates the live buffers. */
let liveBytes = Number.POSITIVE_INFINITY;

/**
 * Enables forced collections. Only our own executables call this: we must not tune the process of an embedding program.
 */
export function allowEarlyCollections(): void {
  isAllowed = true;
}

/** Forces a collection if one is needed. Call it after every few megabytes of buffer allocations. */
export function collectDeadBuffers(): void {
  if (!isAllowed) return;
  const bytes = getHeapStatistics().external_memory;
  liveBytes = Math.min(liveBytes, bytes);
  if (bytes - liveBytes < DEAD_BYTES_MAX || memoryUsage().rss + V8_DEAD_BYTES_MAX < memoryLimit()) return;
  collect ??= collector();
  collect();
  liveBytes = Number.POSITIVE_INFINITY;
}

function collector(): () => void {
  setFlagsFromString("--expose-gc");
  const gc: () => void = runInNewContext("gc");
  // Restore the flag, because V8 accepts the build's code cache only under the same flags (ADR 0041).
  setFlagsFromString("--no-expose-gc");
  return gc;
}
