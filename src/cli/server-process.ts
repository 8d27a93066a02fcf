/** What the server and the proxies set for their process before anything else. */
import { writeFileSync } from "node:fs";
import { allowEarlyCollections } from "../io/node/dead-buffers.ts";
import { memoryLimit } from "../io/node/memory-usage.ts";
import { endWhenUncaught } from "./print/uncaught.ts";
import { outliveUserSignals } from "./signals.ts";
import { prepareNotification } from "./systemd.ts";
import { limitYoungGeneration, optimizeSooner, paceCollections } from "./v8-flags.ts";

const HEAP_LOOK_MS = 1000;

export function prepareProcess(): void {
  const memoryBytes = memoryLimit();
  paceCollections(memoryBytes);
  setInterval(() => {
    paceCollections(memoryBytes);
    limitYoungGeneration();
  }, HEAP_LOOK_MS).unref();
  allowEarlyCollections();
  optimizeSooner();
  nameProcess();
  outliveUserSignals();
  prepareNotification(process.env);
  endWhenUncaught();
}

/**
 * `pgrep etcd`, `killall etcd` and `ps -C etcd` of scripts and monitors find the program, where they would see some
 * node. The command line stays as it was given.
 */
function nameProcess(): void {
  try {
    writeFileSync("/proc/self/comm", "etcd");
  } catch {
    // Another system, or no /proc.
  }
}
