/** `etcdctl console` as data for the command-line parser. */
import type { Extension } from "../../../cobra/extension.ts";
import { CONSOLE_FLAGS } from "../../../console-flags.ts";
import { SOURCE_FLAGS } from "../inspect/inspect-commands.ts";

export const CONSOLE: Extension = {
  commands: [
    {
      use: "console",
      short: "Serves a web console for a cluster, a snapshot or a backup",
      long: `Serves a web console on 127.0.0.1 and prints its address, which includes an access token.
It connects with etcdctl's endpoints, certificates and user, and is read-only without --allow-writes.
`,
      flags: [
        ...CONSOLE_FLAGS,
        ...SOURCE_FLAGS,
        {
          name: "backup-url",
          kind: "string",
          default: "",
          usage: "The cluster's backup archive, for the Backups view",
        },
      ],
      formats: () => ["simple"],
      run: async (invocation) => (await import("./console.ts")).runConsole(invocation),
    },
  ],
};
