/** What the server and the proxies set for their process before anything else. */
import { writeFileSync } from "node:fs";
import { getHeapStatistics, setFlagsFromString } from "node:v8";
import { memoryLimit } from "../io/node/memory-usage.ts";
import { garbageBytes } from "../server/memory-budget.ts";
import { endWhenUncaught } from "./print/uncaught.ts";
import { outliveUserSignals } from "./signals.ts";

const HEAP_LOOK_MS = 1000;

export function prepareProcess(): void {
  const memoryBytes = memoryLimit();
  paceCollections(memoryBytes);
  setInterval(paceCollections, HEAP_LOOK_MS, memoryBytes).unref();
  nameProcess();
  outliveUserSignals();
  endWhenUncaught();
}

/**
 * V8 collects the whole heap when it, with the buffers outside of it, has grown by a share of what lived last time. Of a small heap that is little: puts of
 * 4 KiB had a collection every 200 ms. The share is set anew as the heap grows (docs/internals/tuning.md).
 */
function paceCollections(memoryBytes: number): void {
  const heapBytes = getHeapStatistics().used_heap_size;
  setFlagsFromString(`--heap-growing-percent=${Math.ceil((garbageBytes(memoryBytes, heapBytes) / heapBytes) * 100)}`);
}

/** `pgrep etcd`, `killall etcd` and `ps -C etcd` of scripts and monitors find the program, where they would see some node. The command line stays as it was given. */
function nameProcess(): void {
  try {
    writeFileSync("/proc/self/comm", "etcd");
  } catch {
    // Another system, or no /proc.
  }
}
