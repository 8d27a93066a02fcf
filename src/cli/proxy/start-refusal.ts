/** How the start of a proxy ends that cannot go on: its reason behind what the log has to say, and status 1. */
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { CommandExit } from "../cobra/program.ts";
import type { ServerLogger } from "../log/zap-logger.ts";
import type { ProxySurroundings } from "./proxy-surroundings.ts";

/** The message is written as it is: some of etcd's have no end of line. */
export class StartRefusal extends Error {
  override readonly name = "StartRefusal";
  readonly output: "stdout" | "stderr";

  constructor(output: "stdout" | "stderr", message: string) {
    super(message);
    this.output = output;
  }
}

/** Any other error is a line of stderr. Rejects with {@link CommandExit} only. */
export async function startOrExit(
  start: Promise<void>,
  logger: ServerLogger,
  surroundings: ProxySurroundings,
): Promise<void> {
  try {
    await start;
  } catch (error) {
    if (error instanceof CommandExit) throw error;
    logger.flushSync();
    if (error instanceof StartRefusal) surroundings[error.output](error.message);
    else surroundings.stderr(`${reasonOf(error)}\n`);
    throw new CommandExit(1, undefined);
  }
}
