/**
 * Collects garbage early when the process is near its memory limit. V8 lets 64 MB of dead buffers accumulate whatever
 * the limit, which a small or full container does not have (ADR 0045).
 */
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { memoryLimit, memoryUsage } from "./memory-usage.ts";

const V8_DEAD_BYTES_MAX = 64 << 20;
/** Near the limit. A collection stops the process for about a millisecond for each MB of the heap. */
const DEAD_BYTES_MAX = 12 << 20;

let isAllowed = false;
let collect: (() => void) | undefined;
/** The least that buffers took since the last collection. */
let liveBytes = Number.POSITIVE_INFINITY;

/** For our own programs: the process of an embedding program is not ours to tune. */
export function allowEarlyCollections(): void {
  isAllowed = true;
}

/** To be called after every few megabytes of new buffers. */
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
  // Code that was compiled at the build is accepted only under the same flags (ADR 0041).
  setFlagsFromString("--no-expose-gc");
  return gc;
}
