/**
 * The bundle `etcdctl.cjs`. It has only etcd's own commands, so that the commands and flags that etcd-ts adds
 * (extensions) do not slow down the startup of `etcdctl get`. Any other command line (an extension, help, a usage
 * error) is passed to the full program, `etcdctl-full.cjs`.
 */
import { loadBundle } from "../base/io/node/compiled-code.ts";
import { runInvocation, validInvocation } from "./cobra/program.ts";
import { runProcess } from "./etcdctl/etcdctl-process.ts";
import { ETCDCTL } from "./etcdctl/etcdctl-program.ts";
import { processArguments } from "./exact-process.ts";

const args = processArguments();
const invocation = validInvocation(ETCDCTL, args);
if (invocation === undefined) loadBundle(new URL("etcdctl-full.cjs", import.meta.url)).run();
else runProcess(args, (output) => runInvocation(invocation, output));
