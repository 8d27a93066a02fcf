/** Creates the real file system, clock, logger and output streams for commands that work on files. */

import { reasonOf } from "../../base/errors/failure-reason.ts";
import { NodeClock } from "../../base/io/node/clock.ts";
import { NodeFileSystem } from "../../base/io/node/file-system.ts";
import type { CommandContext } from "../../etcd/disk/tool-environment.ts";
import { MACHINE_RESOLVER } from "../../start/discovery/name-resolver.ts";
import { restartWithLargerHeap } from "../larger-heap.ts";
import { writeError, writeOut } from "../print/output.ts";
import { ConsoleLogger } from "./console-logger.ts";

export function processContext(): CommandContext {
  const clock = new NodeClock();
  const logger = new ConsoleLogger(writeError, () => clock.wallNow());
  const fileSystem = new NodeFileSystem();
  const resolve = async (host: string): Promise<string | undefined> => {
    try {
      return await MACHINE_RESOLVER.address(host);
    } catch (error) {
      logger.warn("failed to resolve URL Host", { host, error: reasonOf(error) });
      return undefined;
    }
  };
  const environment = { fileSystem, clock, logger, resolve, ensureHeapForKeys: restartWithLargerHeap };
  return { environment, stdout: writeOut, stderr: writeError };
}
