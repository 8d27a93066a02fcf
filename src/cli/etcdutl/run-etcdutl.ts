/** Runs one command line of etcdutl and gives its exit status: the program, and tests without a process. */

import type { CommandSurroundings } from "../../offline/tool-environment.ts";
import { withExtensions } from "../cobra/extension.ts";
import { reportExit, runProgram } from "../cobra/program.ts";
import { etcdutlProgram } from "./commands.ts";
import { ETCDUTL_EXTENSIONS } from "./extensions.ts";
import { toolExit } from "./tool-exit.ts";

/** Exit statuses: 0, 1 failed, 2 the database is locked, 4 output form not supported, 128 wrong arguments. */
export async function runEtcdutl(args: readonly string[], surroundings: CommandSurroundings): Promise<number> {
  const { stdout, stderr } = surroundings;
  try {
    const extensions = ETCDUTL_EXTENSIONS.flatMap((create) => create(surroundings));
    return await runProgram(withExtensions(etcdutlProgram(surroundings), extensions), args, { stdout, stderr });
  } catch (error) {
    return reportExit(toolExit(error, surroundings.environment.logger), surroundings);
  }
}
