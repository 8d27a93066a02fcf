/**
 * The commands and flags that etcd's etcdctl lacks. Short specs are declared here, and longer ones beside their code.
 */

import { ETCDCTL_BACKUP } from "../backup/backup-commands.ts";
import type { CommandSpec } from "../cobra/command.ts";
import type { Extension } from "../cobra/extension.ts";
import { CONSOLE_FLAGS } from "../console-flags.ts";
import { processContext } from "../etcdutl/process-context.ts";
import { snapshotCommand } from "../etcdutl/snapshot-commands.ts";
import { toolExit } from "../etcdutl/tool-exit.ts";
import { ENCRYPTION_CONFIG, INSPECTION, SOURCE_FLAGS } from "./commands/inspect/inspect-commands.ts";

/**
 * `etcdctl snapshot restore|status`, which etcd removed in 3.6. They run etcdutl's commands and ignore the connection
 * flags.
 */
function snapshotFileCommands(): Extension {
  const commandContext = processContext();
  const adapt = (spec: CommandSpec): CommandSpec => ({
    ...spec,
    async run(invocation) {
      (await import("./connection/session.ts")).warnOfUnknownVariables(invocation);
      try {
        await spec.run?.(invocation);
      } catch (error) {
        throw toolExit(error, commandContext.environment.logger);
      }
    },
  });
  return { under: "snapshot", commands: snapshotCommand(commandContext).commands!.map(adapt) };
}

const MEMBER_SHRINK: Extension = {
  under: "member",
  commands: [
    {
      use: "shrink",
      args: { max: 0, error: "member shrink takes no arguments: use --keep and --remove" },
      short: "Removes several members safely",
      long: `Checks that the members that stay are healthy voters, moves the leadership to one of them,
and removes the others one at a time. It can be repeated.
`,
      flags: [
        {
          name: "keep",
          refusesSecondValue: true,
          kind: "string",
          default: "",
          usage: "Comma-separated peer URLs of the members that stay",
        },
        {
          name: "remove",
          refusesSecondValue: true,
          kind: "string",
          default: "",
          usage: "Peer URLs of the members that leave, if present",
        },
        { name: "wait", kind: "longDuration", default: "1m", usage: "How long to retry" },
        {
          name: "size-file",
          kind: "string",
          default: "",
          usage: "Skip an unreachable cluster, unless this file exists and holds a number above the length of --keep",
        },
      ],
      formats: () => ["simple"],
      run: async (invocation) => (await import("./commands/cluster/shrink.ts")).runShrink(invocation),
    },
  ],
};

const MIRROR_FLAGS: Extension = {
  under: "make-mirror",
  flags: [
    {
      name: "dest-only-keys",
      kind: "string",
      default: "refuse",
      usage: 'If the destination has keys that the source lacks: "refuse" to start, "delete" them or "keep" them',
      choices: ["refuse", "delete", "keep"],
    },
  ],
};

const DOCTOR: Extension = {
  commands: [
    {
      use: "doctor",
      args: { max: 0, error: "doctor takes no arguments: name the members with --endpoints" },
      short: "Checks the whole cluster and suggests a fix for each problem",
      long: `Checks all members of the cluster that --endpoints belong to, and changes nothing.
Works with stock etcd and without a quorum. --write-out=json prints the report for scripts.

Exit codes: 0 no problem found, 4 warnings only, 5 a critical problem.
`,
      flags: [
        {
          name: "backup-url",
          kind: "string",
          default: "",
          usage: "Check the age of this backup archive, as written by 'etcdctl backup run'",
        },
        {
          name: "backup-max-age",
          kind: "longDuration",
          default: "2h",
          usage: "Greatest acceptable age of --backup-url",
        },
        {
          name: "migration",
          kind: "bool",
          default: "false",
          usage: "Also report what stands in the way of switching this cluster to etcd-ts, and the next steps",
        },
        ENCRYPTION_CONFIG,
        {
          name: "skip-hashes",
          kind: "bool",
          default: "false",
          usage: "Do not compare key hashes, for which each member reads its whole database",
        },
      ],
      formats: () => ["simple", "table", "json"],
      run: async (invocation) => (await import("./commands/doctor/doctor.ts")).runDoctor(invocation),
    },
  ],
};

const FOLLOW_ARGS = { max: 0, error: "follow takes no arguments: name the standby with --endpoints" };

const FOLLOW: Extension = {
  commands: [
    {
      use: "follow <subcommand>",
      short: "Commands for a member that follows another cluster (etcd --follow)",
      commands: [
        {
          use: "status",
          args: FOLLOW_ARGS,
          short: "Shows how far the copy is, and when it last equalled its source",
          long: "Exits with 1 unless the member is following. --write-out=json prints the status for scripts.\n",
          formats: () => ["simple", "json"],
          run: async (invocation) => (await import("./commands/follow/follow.ts")).runStatus(invocation),
        },
        {
          use: "promote",
          args: FOLLOW_ARGS,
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
          run: async (invocation) => (await import("./commands/follow/follow.ts")).runPromote(invocation),
        },
        {
          use: "reset",
          args: FOLLOW_ARGS,
          short: "Makes a stopped standby set its copy aside, and copy the source as it is now",
          formats: () => ["simple"],
          run: async (invocation) => (await import("./commands/follow/follow.ts")).runReset(invocation),
        },
      ],
    },
  ],
};

const CONSOLE: Extension = {
  commands: [
    {
      use: "console",
      args: { max: 0, error: "console takes no arguments: use --endpoints for a cluster, or --from for a file" },
      short: "Serves a web console for a cluster, a snapshot or a backup",
      long: `Serves a web console on 127.0.0.1 and prints its address, which includes an access token.
It connects with etcdctl's endpoints, certificates and user, and is read-only without --allow-writes.
`,
      flags: [
        ...CONSOLE_FLAGS,
        ...SOURCE_FLAGS,
        ENCRYPTION_CONFIG,
        { name: "rev", kind: "int64", default: "0", usage: "Show the keys as they were at this revision" },
        {
          name: "backup-url",
          kind: "string",
          default: "",
          usage: "The cluster's backup archive, for the Backups view",
        },
      ],
      formats: () => ["simple"],
      run: async (invocation) => (await import("./commands/console/console.ts")).runConsole(invocation),
    },
  ],
};

export const ETCDCTL_EXTENSIONS: readonly Extension[] = [
  // A spec holds only data. It imports its code inside `run`, so that other commands do not load that code.
  snapshotFileCommands(),
  MEMBER_SHRINK,
  MIRROR_FLAGS,
  DOCTOR,
  FOLLOW,
  ETCDCTL_BACKUP,
  ...INSPECTION,
  CONSOLE,
];
