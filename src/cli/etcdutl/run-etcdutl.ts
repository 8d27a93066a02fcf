/** Runs one command line of etcdutl and gives its exit status: the program, and tests without a process. */

import { type CommandSurroundings, storageFailure, ToolError } from "../../backup/tool-environment.ts";
import { BoltDamagedError } from "../../storage/bolt/errors.ts";
import { withExtensions } from "../cobra/extension.ts";
import { ExitCode, runProgram } from "../cobra/program.ts";
import { etcdutlProgram } from "./commands.ts";
import { ETCDUTL_EXTENSIONS } from "./extensions.ts";

/** Exit statuses: 0, 1 failed, 2 the database is locked, 4 output form not supported, 128 wrong arguments. */
export async function runEtcdutl(args: readonly string[], surroundings: CommandSurroundings): Promise<number> {
  const { stdout, stderr } = surroundings;
  try {
    const extensions = ETCDUTL_EXTENSIONS.flatMap((create) => create(surroundings));
    return await runProgram(withExtensions(etcdutlProgram(surroundings), extensions), args, { stdout, stderr });
  } catch (error) {
    if (error instanceof ToolError) {
      if (error.cause instanceof BoltDamagedError && error.cause.page < 0)
        surroundings.environment.logger.warn("not a database", { reason: error.cause.reason });
      stderr(`Error: ${error.message}\n`);
      return error.status;
    }
    const failure = storageFailure(error);
    if (failure === undefined) throw error;
    stderr(`Error: ${failure.message}\n`);
    return ExitCode.Error;
  }
}
