/** The bundle `dev.cjs`: `etcd dev`, and the internal `etcd dev member FLAGS` with which it starts each member. */
import { loadBundle } from "../base/io/node/compiled-code.ts";
import { runProgram } from "./cobra/program.ts";
import { DEV_PROGRAM } from "./dev/dev-command.ts";
import { runProcess } from "./etcdctl/etcdctl-process.ts";

const args = process.argv.slice(2);
if (args[1] === "member" && process.connected) {
  // The IPC channel closes when the parent exits, even if the parent is killed. The member must not outlive it.
  process.on("disconnect", () => process.kill(process.pid, "SIGKILL"));
  process.channel?.unref();
  process.argv.splice(2, 2);
  loadBundle(new URL("etcd.cjs", import.meta.url)).run();
} else {
  runProcess(args, (output) => runProgram(DEV_PROGRAM, args, output));
}
