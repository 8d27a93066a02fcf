/**
 * The program `etcdutl`: works on the files of a stopped member and on snapshots.
 */
import { NodeClock } from "../io/node/clock.ts";
import { NodeFileSystem } from "../io/node/file-system.ts";
import { MACHINE_RESOLVER } from "../server/discovery/name-resolver.ts";
import { ConsoleLogger } from "./etcdutl/console-logger.ts";
import { runEtcdutl } from "./etcdutl/run-etcdutl.ts";
import { processArguments } from "./exact-process.ts";
import { beginWithLargerHeap } from "./larger-heap.ts";
import { writeError, writeOut } from "./print/output.ts";
import { endWhenUncaught } from "./print/uncaught.ts";
import { takeSignals } from "./signals.ts";

endWhenUncaught();
takeSignals();
const clock = new NodeClock();
const logger = new ConsoleLogger(writeError, () => clock.wallNow());
const fileSystem = new NodeFileSystem({ log: logger });
const environment = { fileSystem, clock, logger, resolve, makeRoomForKeys: beginWithLargerHeap };

void runEtcdutl(processArguments(), { environment, stdout: writeOut, stderr: writeError }).then((status) => {
  process.exitCode = status;
});

async function resolve(host: string): Promise<string | undefined> {
  try {
    return await MACHINE_RESOLVER.address(host);
  } catch (error) {
    logger.warn("failed to resolve host", { host, error: String(error) });
    return undefined;
  }
}
