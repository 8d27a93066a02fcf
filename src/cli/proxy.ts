/** The entry point of `etcd gateway` and `etcd grpc-proxy`. It is a separate bundle that does not load the server. */

import { NodeClock } from "../base/io/node/clock.ts";
import { NodeRandom } from "../base/io/node/random.ts";
import { logProcessWarnings } from "./log/process-warnings.ts";
import { openLogger } from "./log/zap-logger.ts";
import { writeError, writeOut } from "./print/output.ts";
import { SYSTEM_DNS } from "./proxy/proxy-context.ts";
import { runProxy } from "./proxy/run-proxy.ts";
import { prepareProcess } from "./server-process.ts";
import { installSignalHandlers } from "./signals.ts";

prepareProcess();
installSignalHandlers();
void proxyMain(process.argv.slice(2)).then((status) => {
  if (status !== 0) process.exit(status);
});

/**
 * Runs the subcommand with the real clock, logger and output. Resolves to the exit status; a proxy that has started
 * keeps running.
 */
function proxyMain(args: readonly string[]): Promise<number> {
  return runProxy(args, {
    commandLine: ["etcd", ...args],
    clock: new NodeClock(),
    random: new NodeRandom(),
    openLogger: (level) => {
      const opened = openLogger({ level, format: "json", outputs: ["stderr"], rotation: undefined });
      if (!opened.ok) throw new Error(opened.reason);
      logProcessWarnings(opened.logger);
      return opened.logger;
    },
    stdout: writeOut,
    stderr: writeError,
    ...SYSTEM_DNS,
  });
}
