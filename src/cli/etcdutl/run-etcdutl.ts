/**
 * Runs one etcdutl command and returns its exit status. Used by the program, and by tests that run etcdutl in-process.
 */

import type { CommandContext } from "../../etcd/disk/tool-environment.ts";
import { withExtensions } from "../cobra/extension.ts";
import { reportExit, runProgram } from "../cobra/program.ts";
import { etcdutlProgram } from "./commands.ts";
import { ETCDUTL_EXTENSIONS } from "./extensions.ts";
import { toolExit } from "./tool-exit.ts";

/**
 * Exit statuses: 0 success, 1 failure, 2 the database is locked, 4 unsupported output format, 128 invalid arguments.
 */
export async function runEtcdutl(args: readonly string[], commandContext: CommandContext): Promise<number> {
  const { stdout, stderr } = commandContext;
  try {
    const extensions = ETCDUTL_EXTENSIONS.flatMap((create) => create(commandContext));
    return await runProgram(withExtensions(etcdutlProgram(commandContext), extensions), args, { stdout, stderr });
  } catch (error) {
    return reportExit(toolExit(error, commandContext.environment.logger), commandContext);
  }
}
