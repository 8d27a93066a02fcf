/** The process around one etcdctl command. */
import type { ProgramOutput } from "../cobra/program-output.ts";
import { writeError, writeOut } from "../print/output.ts";
import { endWhenUncaught } from "../print/uncaught.ts";
import { takeSignals } from "../signals.ts";

/** Exits with the code that `run` resolves to. */
export function runProcess(args: readonly string[], run: (output: ProgramOutput) => Promise<number>): void {
  endWhenUncaught();
  takeSignals();
  // In place: watch reads the command line a second time, as etcdctl does.
  process.argv.splice(2, Infinity, ...args);
  void run({ stdout: writeOut, stderr: writeError }).then(process.exit);
}
