/** Handles a failed start of a proxy: flushes the log, prints the error and exits with status 1. */
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { CommandExit } from "../cobra/program.ts";
import type { ServerLogger } from "../log/zap-logger.ts";
import type { ProxyContext } from "./proxy-context.ts";

/**
 * A startup error whose message is written verbatim to `output`. No newline is added, because some of etcd's messages
 * have none.
 */
export class ProxyStartError extends Error {
  override readonly name = "ProxyStartError";
  readonly output: "stdout" | "stderr";

  constructor(output: "stdout" | "stderr", message: string) {
    super(message);
    this.output = output;
  }
}

/**
 * Awaits `start`. Prints a {@link ProxyStartError} verbatim, and any other error as a line on stderr. Rejects only with
 * {@link CommandExit}.
 */
export async function startOrExit(
  start: Promise<void>,
  logger: ServerLogger,
  proxyContext: ProxyContext,
): Promise<void> {
  try {
    await start;
  } catch (error) {
    if (error instanceof CommandExit) throw error;
    // The log is on stderr, and must end with the cause too.
    if (error instanceof ProxyStartError && error.output === "stdout")
      logger.fatal("failed to start", { error: error.message.trimEnd() });
    logger.flushSync();
    if (error instanceof ProxyStartError) proxyContext[error.output](error.message);
    else proxyContext.stderr(`${reasonOf(error)}\n`);
    throw new CommandExit(1, undefined);
  }
}
