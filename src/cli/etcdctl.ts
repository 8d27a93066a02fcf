/** The `etcdctl` program: a command-line client with etcd's commands, flags, output and exit codes. */
import { withExtensions } from "./cobra/extension.ts";
import { runProgram } from "./cobra/program.ts";
import { runProcess } from "./etcdctl/etcdctl-process.ts";
import { ETCDCTL } from "./etcdctl/etcdctl-program.ts";
import { ETCDCTL_EXTENSIONS } from "./etcdctl/extensions.ts";
import { processArguments } from "./exact-process.ts";
import { RELATED_TO_ETCDCTL } from "./related-commands.ts";

const args = processArguments();
runProcess(args, (output) =>
  runProgram(withExtensions({ ...ETCDCTL, ...RELATED_TO_ETCDCTL }, ETCDCTL_EXTENSIONS), args, output),
);
