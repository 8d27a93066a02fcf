/**
 * Process-wide setup that the server and the proxies run first: V8 flags, the process name, signals and crash
 * reporting.
 */
import { writeFileSync } from "node:fs";
import { reasonOf } from "../base/errors/failure-reason.ts";
import { allowEarlyCollections } from "../base/io/node/node-process-memory.ts";
import { startMemoryUpkeep } from "./memory-upkeep.ts";
import { writeError } from "./print/output.ts";
import { exitOnUncaughtException, stackOf } from "./print/uncaught.ts";
import { ignoreUserSignals } from "./signals.ts";

export function prepareProcess(): void {
  startMemoryUpkeep();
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
