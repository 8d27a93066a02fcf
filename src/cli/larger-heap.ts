/**
 * Restarts the process with a larger V8 heap if the database is large. Some heap use grows with the database: leases,
 * the keys of one deletion, and the keys that `snapshot status` counts. By default V8 limits its heap to half of the
 * memory, but at most 4 GB (2 GB on machines with less than 15 GB), and the limit cannot change after Node starts. A
 * member that runs out of heap crashes, and would crash again at every start.
 */
import { statSync } from "node:fs";
import { getHeapStatistics } from "node:v8";
import { memoryLimit } from "../base/io/node/memory-usage.ts";
import { isSingleExecutable } from "../base/io/package-files.ts";
import type { ServerLogger } from "./log/zap-logger.ts";

/**
 * The heap bytes to allow per byte of database: enough for an object and a string per key, even if all values are
 * empty.
 */
const HEAP_PER_DATABASE = 5;
const HEAP_SIZE_OPTION = /max[-_](old[-_]space|heap)[-_]size/;

/**
 * Re-executes the program (execve) with a larger heap if the database may need more than the
 * current limit. Does nothing if the user has set a heap size.
 */
export function restartWithLargerHeap(database: string, logger?: ServerLogger): void {
  const { execArgv, env, execPath, argv } = process;
  if (HEAP_SIZE_OPTION.test(`${execArgv.join(" ")} ${env.NODE_OPTIONS}`)) return;
  const databaseBytes = sizeOf(database);
  const heapBytes = getHeapStatistics().heap_size_limit;
  const largerBytes = memoryLimit() / 2;
  if (databaseBytes * HEAP_PER_DATABASE <= heapBytes || largerBytes <= heapBytes) return;
  const largerMegabytes = Math.floor(largerBytes / 2 ** 20);
  logger?.info("beginning anew with more heap for a large database", {
    "database-size-bytes": databaseBytes,
    "heap-limit-bytes": heapBytes,
    "new-heap-limit-megabytes": largerMegabytes,
  });
  logger?.flushSync();
  const option = `--max-old-space-size=${largerMegabytes}`;
  // The single executable takes Node's options only from the environment.
  if (isSingleExecutable())
    process.execve!(execPath, [process.argv0, ...argv.slice(2)], {
      ...env,
      NODE_OPTIONS: `${env.NODE_OPTIONS ?? ""} ${option}`,
    });
  process.execve!(execPath, [execPath, ...execArgv, option, ...argv.slice(1)], env);
}

/** Returns the file's size, or 0 if stat fails. The code that opens the file next reports that error, with advice. */
function sizeOf(path: string): number {
  try {
    return statSync(path).size;
  } catch {
    return 0;
  }
}
