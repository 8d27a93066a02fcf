/** The `etcdutl` program: works on snapshots and on the files of a stopped member. */
import { processContext } from "./etcdutl/process-context.ts";
import { runEtcdutl } from "./etcdutl/run-etcdutl.ts";
import { processArguments } from "./exact-process.ts";
import { exitOnUncaughtException } from "./print/uncaught.ts";
import { installSignalHandlers } from "./signals.ts";

exitOnUncaughtException();
installSignalHandlers();
void runEtcdutl(processArguments(), processContext()).then((status) => {
  process.exitCode = status;
});
