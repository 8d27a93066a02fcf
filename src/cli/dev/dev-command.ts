/** The command spec of `etcd dev`. */
import type { ProgramSpec } from "../cobra/command.ts";
import { CONSOLE_FLAGS } from "../console-flags.ts";

export const DEV_PROGRAM: ProgramSpec = {
  use: "etcd",
  short: "etcd server",
  echoesUsageError: true,
  commands: [
    {
      use: "dev",
      short: "Starts a temporary local cluster with backups and the console",
      long: `Starts a cluster of real processes on 127.0.0.1, with continuous backups and the web console.
The console can stop and start its members and, with --allow-writes, wipe them.
Ctrl-C stops the cluster and deletes its data.
`,
      flags: [
        { name: "members", kind: "int", default: "3", usage: "Number of members, from 1 to 7" },
        { name: "demo", kind: "bool", default: "false", usage: "Add Kubernetes-shaped sample data and traffic" },
        {
          name: "base-port",
          kind: "int",
          default: "2379",
          usage: "Each member takes the next two free ports from here",
        },
        ...CONSOLE_FLAGS,
      ],
      checkArgs: (_, args) => (args.length > 0 ? "etcd dev takes only flags" : undefined),
      run: async (invocation) => (await import("./run-dev.ts")).runDev(invocation),
    },
  ],
};
