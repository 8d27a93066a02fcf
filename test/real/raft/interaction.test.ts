/** The interaction tests of etcd-io/raft: whole groups of nodes, compared down to the log lines. */
import { InteractionEnv } from "../../etcd/raft/interaction-env.ts";
import { runDataFiles } from "./data-files.ts";

runDataFiles(".", () => {
  const env = new InteractionEnv();
  return (directive) => env.handle(directive);
});
