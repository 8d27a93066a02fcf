/** Once a second, adapts V8's garbage collector to the load, and returns unused memory to the system (ADR 0045). */
import { constants, PerformanceObserver, performance } from "node:perf_hooks";
import { getHeapStatistics } from "node:v8";
import { memoryLimit, memoryUsage } from "../base/io/node/memory-usage.ts";
import { trimFreedMemory } from "../base/io/node/node-process-memory.ts";
import { type MemoryReading, UnusedMemory } from "../base/memory/unused-memory.ts";
import { uninitializedBuffer } from "../base/platform.ts";
import { keepWeakPools, limitYoungGeneration, paceCollections } from "./v8-flags.ts";

const PERIOD_MS = 1000;
/** V8 starts a full collection after this much new memory in buffers. */
const COLLECTION_BUFFER_BYTES = 64 << 20;
/** The time for an incremental collection of a small heap. After a longer one, a later period trims again. */
const COLLECTION_MS = 250;

export function startMemoryUpkeep(): void {
  const memoryBytes = memoryLimit();
  const takeScavenges = countScavenges();
  const unused = new UnusedMemory();
  let loopUse = performance.eventLoopUtilization();
  const trim = (): void => {
    trimFreedMemory();
    unused.trimmed(readMemory(0));
  };
  keepWeakPools();
  paceCollections(memoryBytes);
  setInterval(() => {
    paceCollections(memoryBytes);
    limitYoungGeneration(takeScavenges());
    const { utilization } = performance.eventLoopUtilization(loopUse);
    loopUse = performance.eventLoopUtilization();
    const step = unused.step(readMemory(utilization));
    if (step === "trim") trim();
    if (step !== "collect") return;
    startCollection();
    setTimeout(trim, COLLECTION_MS).unref();
  }, PERIOD_MS).unref();
}

/** Returns a function that gives the number of scavenges since its last call. */
function countScavenges(): () => number {
  let count = 0;
  new PerformanceObserver((list) => {
    for (const entry of list.getEntries())
      if ((entry as { detail?: { kind: number } }).detail?.kind === constants.NODE_PERFORMANCE_GC_MINOR) count++;
  }).observe({ type: "gc" });
  return () => {
    const taken = count;
    count = 0;
    return taken;
  };
}

function readMemory(busyShare: number): MemoryReading {
  const { rss, external } = memoryUsage();
  return { busyShare, heapBytes: getHeapStatistics().total_physical_size, bufferBytes: external, residentBytes: rss };
}

/**
 * Starts a full collection that runs in small steps, for which Node has no stable call: `gc()` stops all requests until
 * it ends. The buffer is never touched, so it takes no memory.
 */
function startCollection(): void {
  try {
    uninitializedBuffer(COLLECTION_BUFFER_BYTES);
  } catch {
    // The address space is limited (`ulimit -v`), and V8 has just collected to find some.
  }
}
