/**
 * Process-wide setup that the server and the proxies run first: V8 flags, the process name, signals and crash
 * reporting.
 */
import { writeFileSync } from "node:fs";
import { reasonOf } from "../base/errors/failure-reason.ts";
import { memoryLimit } from "../base/io/node/memory-usage.ts";
import { allowEarlyCollections } from "../base/io/node/node-process-memory.ts";
import { writeError } from "./print/output.ts";
import { exitOnUncaughtException, stackOf } from "./print/uncaught.ts";
import { ignoreUserSignals } from "./signals.ts";
import { limitYoungGeneration, paceCollections } from "./v8-flags.ts";

const HEAP_CHECK_INTERVAL_MS = 1000;

export function prepareProcess(): void {
  const memoryBytes = memoryLimit();
  paceCollections(memoryBytes);
  setInterval(() => {
    paceCollections(memoryBytes);
    limitYoungGeneration();
  }, HEAP_CHECK_INTERVAL_MS).unref();
  allowEarlyCollections();
  nameProcess();
  ignoreUserSignals();
  exitOnUncaughtException((error) =>
    writeError(`${stackOf(error)}\nthe program failed and ends: ${reasonOf(error)}\n`),
  );
}

/**
 * Sets the process name to `etcd` instead of `node`, so that `pgrep etcd`, `killall etcd` and `ps -C etcd` in scripts
 * and monitors find it. The command line is unchanged.
 */
function nameProcess(): void {
  try {
    writeFileSync("/proc/self/comm", "etcd");
  } catch {
    // Not Linux, or /proc is not mounted.
  }
}
