/** `etcdctl follow` as data for the command-line parser. */
import type { Extension } from "../../../cobra/extension.ts";

export const FOLLOW: Extension = {
  commands: [
    {
      use: "follow <subcommand>",
      short: "Commands for a member that follows another cluster (etcd --follow)",
      commands: [
        {
          use: "status",
          short: "Shows how far the copy is, and when it last equalled its source",
          long: "Exits with 1 unless the member is following. --write-out=json prints the status for scripts.\n",
          formats: () => ["simple", "json"],
          run: async (invocation) => (await import("./follow.ts")).runStatus(invocation),
        },
        {
          use: "promote",
          short: "Ends following, and lets the member take writes",
          long: `If the source is reachable and quiet, verifies that nothing is missing, and keeps the revision.
Otherwise shows what may be lost, and bumps the revision. Refuses while the source takes writes.
`,
          flags: [
            {
              name: "force",
              kind: "bool",
              default: "false",
              usage: "Promote although the source takes writes or cannot be verified; its later writes are lost",
            },
          ],
          formats: () => ["simple", "json"],
          run: async (invocation) => (await import("./follow.ts")).runPromote(invocation),
        },
        {
          use: "reset",
          short: "Makes a stopped standby set its copy aside, and copy the source as it is now",
          formats: () => ["simple"],
          run: async (invocation) => (await import("./follow.ts")).runReset(invocation),
        },
      ],
    },
  ],
};
