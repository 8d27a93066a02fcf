/**
 * Heap for what grows with a database: leases, the keys of one deletion, and those that `snapshot status` counts. V8
 * takes half of the memory for its heap, but 4 GB at most (2 GB on machines with less than 15 GB), and the limit stays
 * what it was when Node started. A member whose heap is full ends, and would do so again at each start.
 */
import { statSync } from "node:fs";
import { getHeapStatistics } from "node:v8";
import { memoryLimit } from "../io/node/memory-usage.ts";
import { isSingleExecutable } from "../io/package-files.ts";
import type { ServerLogger } from "./log/zap-logger.ts";

/** Allows for an object and a string per key in a file without values. */
const HEAP_PER_DATABASE = 5;
const CHOSEN_HEAP = /max[-_](old[-_]space|heap)[-_]size/;

type Execve = (file: string, args: readonly string[], environment: NodeJS.ProcessEnv) => never;

/**
 * The program begins anew, as the same process, where its database may need more heap than it has: Node 22.15 and later
 * can. Who chose a size keeps it.
 */
export function beginWithLargerHeap(database: string, logger?: ServerLogger): void {
  const { execve } = process as { execve?: Execve };
  const { execArgv, env, execPath, argv } = process;
  if (execve === undefined || CHOSEN_HEAP.test(`${execArgv.join(" ")} ${env.NODE_OPTIONS}`)) return;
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
    execve(execPath, [process.argv0, ...argv.slice(2)], {
      ...env,
      NODE_OPTIONS: `${env.NODE_OPTIONS ?? ""} ${option}`,
    });
  execve(execPath, [execPath, ...execArgv, option, ...argv.slice(1)], env);
}

/** 0 if the file cannot be examined. Whatever opens it next reports that, with its advice. */
function sizeOf(path: string): number {
  try {
    return statSync(path).size;
  } catch {
    return 0;
  }
}
