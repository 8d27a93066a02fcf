/** Converts the failure of a command that works on files to a message and an exit code. */

import { ToolError } from "../../base/errors/tool-error.ts";
import type { Logger } from "../../base/io/logger.ts";
import { BoltDamagedError } from "../../etcd/disk/bolt/errors.ts";
import { storageFailure } from "../../etcd/disk/tool-environment.ts";
import { CommandExit, ExitCode } from "../cobra/program.ts";

/**
 * Converts an error to a CommandExit. Rethrows an error that is neither a ToolError nor caused by the disk or a damaged
 * file.
 */
export function toolExit(error: unknown, logger: Logger): CommandExit {
  if (error instanceof ToolError) {
    if (error.cause instanceof BoltDamagedError && error.cause.page < 0)
      logger.warn("not a database", { reason: error.cause.reason });
    return new CommandExit(error.status, error.message, error.hint);
  }
  const failure = storageFailure(error);
  if (failure === undefined) throw error;
  return new CommandExit(ExitCode.Error, failure.message);
}
