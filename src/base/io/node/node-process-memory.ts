/** `ProcessMemory` for Node: measures the process, and returns its garbage and freed memory to the system. */
import { getHeapSpaceStatistics, setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import type { ProcessMemory } from "../process-memory.ts";
import { callCSync } from "./c-library.ts";
import { memoryLimits, memoryUsage } from "./memory-usage.ts";
import { systemText } from "./system-text.ts";

type Collect = (options?: { type: "minor" }) => void;

let mayCollect = false;
let collect: Collect | undefined;

/**
 * Enables forced collections. Only our own executables call this: we must not tune the process of an embedding program.
 */
export function allowEarlyCollections(): void {
  mayCollect = true;
}

export function nodeProcessMemory(): ProcessMemory {
  const { memoryBytes, heapBytes } = memoryLimits();
  return {
    limitBytes: memoryBytes,
    heldBytes: () => unreclaimableBytes(systemText("/proc/self/status") ?? "") ?? portableBytes(),
    heapLimitBytes: heapBytes,
    heapBytes: oldGenerationBytes,
    reclaim,
  };
}

function oldGenerationBytes(): number {
  const spaces = getHeapSpaceStatistics().filter((space) => !space.space_name.startsWith("new_"));
  return spaces.reduce((sum, space) => sum + space.space_used_size, 0);
}

/** Adds up the anonymous memory, shared memory and page tables in the text of proc_pid_status(5), if it has them. */
export function unreclaimableBytes(status: string): number | undefined {
  if (!status.includes("RssAnon:")) return undefined;
  const fields = [...status.matchAll(/^(?:RssAnon|RssShmem|VmPTE):\s+(\d+) kB$/gm)];
  return 1024 * fields.reduce((sum, [, kibibytes]) => sum + Number(kibibytes), 0);
}

/** The resident size includes the pages of Node's own executable, so V8's figures are the better estimate. */
function portableBytes(): number {
  const { heapTotal, external } = memoryUsage();
  return heapTotal + external;
}

function reclaim(): void {
  if (mayCollect) {
    // V8 lets 64 MB of unreachable buffers accumulate, regardless of the memory limit.
    collect ??= collector();
    collect();
    // Another thread frees the dead buffers. The next collection waits for it.
    collect({ type: "minor" });
  }
  trimFreedMemory();
}

/** By itself, glibc's `malloc` returns only the end of its heap to the system, and V8's heap cannot use the rest. */
export function trimFreedMemory(): void {
  try {
    callCSync("malloc_trim", 0n);
  } catch {
    // Other C libraries have no malloc_trim(3).
  }
}

function collector(): Collect {
  setFlagsFromString("--expose-gc");
  const gc: Collect = runInNewContext("gc");
  // Restore the flag, because V8 accepts the build's code cache only under the same flags (ADR 0041).
  setFlagsFromString("--no-expose-gc");
  return gc;
}
