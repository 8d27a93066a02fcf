/** Sets up the process (signals, uncaught errors, exit code) for running one etcdctl command. */
import type { ProgramOutput } from "../cobra/program-output.ts";
import { writeError, writeOut } from "../print/output.ts";
import { exitOnUncaughtException } from "../print/uncaught.ts";
import { installSignalHandlers } from "../signals.ts";

/** Calls `run`, and exits with the code that it resolves to. */
export function runProcess(args: readonly string[], run: (output: ProgramOutput) => Promise<number>): void {
  exitOnUncaughtException();
  installSignalHandlers();
  // Node exits with 0 when its event loop is empty, even if a promise is still pending.
  process.once("beforeExit", () => {
    writeError("Error: the command stopped before it finished\n");
    process.exit(1);
  });
  // Update process.argv in place, because `watch` parses the raw command line again, as in etcd's etcdctl.
  process.argv.splice(2, Infinity, ...args);
  void run({ stdout: writeOut, stderr: writeError }).then(process.exit);
}
