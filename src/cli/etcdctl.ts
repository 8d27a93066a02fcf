/** The program `etcdctl`: a client for the command line, with etcd's commands, flags, output and exit codes. */
import { runProgram } from "./cobra/program.ts";
import { ETCDCTL } from "./etcdctl/etcdctl-program.ts";
import { processArguments } from "./exact-process.ts";
import { writeError, writeOut } from "./print/output.ts";
import { endWhenUncaught } from "./print/uncaught.ts";
import { takeSignals } from "./signals.ts";

endWhenUncaught();
takeSignals();
// In place: watch reads the command line a second time, as etcdctl does.
process.argv.splice(2, Infinity, ...processArguments());
void runProgram(ETCDCTL, process.argv.slice(2), { stdout: writeOut, stderr: writeError }).then(process.exit);
