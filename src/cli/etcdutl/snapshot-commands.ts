/**
 * The command specs and handlers of `etcdutl snapshot status|restore`. Source of behaviour: etcd
 * etcdutl/snapshot_command.go.
 */

import { ToolError } from "../../base/errors/tool-error.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { type CommandContext, requireFile } from "../../etcd/disk/tool-environment.ts";
import { DEFAULT_PEER_URL } from "../../recovery/offline/snapshot/restore-advice.ts";
import type { CommandSpec } from "../cobra/command.ts";
import type { FlagSpec } from "../cobra/flag-set.ts";
import { ExitCode } from "../cobra/program.ts";
import { MEMBER_FLAGS, USUAL_BACKUP_FLAGS } from "./member-flags.ts";
import { outputForm, resultText } from "./result-output.ts";
import { SALVAGE_FLAGS, wantsSalvage } from "./salvage-flags.ts";

/** The default of --initial-memory-map-size. The flag is accepted for compatibility and has no effect. */
const INITIAL_MAP_BYTES = 10_737_418_240n;

export function snapshotCommand(commandContext: CommandContext): CommandSpec {
  return {
    use: "snapshot <subcommand>",
    short: "Manages etcd node snapshots",
    commands: [restoreCommand, statusCommand].map((command) => readingStdin(command, commandContext)),
  };
}

/** Wraps a command so that the file name "-" means stdin. DIVERGES: etcdutl treats "-" as a file. */
function readingStdin(
  command: (commandContext: CommandContext, isStream?: boolean) => CommandSpec,
  commandContext: CommandContext,
): CommandSpec {
  const spec = command(commandContext);
  return {
    ...spec,
    async run(invocation) {
      const { args, flags } = invocation;
      if (args.length !== 1 || args[0] !== "-") return await spec.run!(invocation);
      const { withPipedSnapshot } = await import("../../recovery/offline/snapshot/piped-snapshot.ts");
      // Disable the restart with a larger heap (larger-heap.ts): the restarted process could not read stdin again.
      const { ensureHeapForKeys: _restart, ...environment } = commandContext.environment;
      const mayBeDamaged = command === restoreCommand && wantsSalvage(flags);
      await withPipedSnapshot(process.stdin, { fileSystem: environment.fileSystem, mayBeDamaged }, async (path) => {
        await command({ ...commandContext, environment }, true).run!({ ...invocation, args: [path] });
      });
    },
  };
}

function statusCommand({ environment, stdout }: CommandContext, isStream = false): CommandSpec {
  return {
    use: "status <filename>",
    args: { max: Infinity },
    short: "Gets backend snapshot status of a given file",
    long: `When --write-out is set to simple, this command prints out comma-separated status lists for each endpoint.
The items in the lists are hash, revision, total keys, total size.
`,
    flags: [
      {
        name: "skip-hash-check",
        kind: "bool",
        default: "false",
        usage: "Do not verify the snapshot's checksum",
        isExtension: true,
      },
    ],
    async run({ args, flags }) {
      if (args.length !== 1) throw new ToolError("snapshot status requires exactly one argument", ExitCode.BadArgs);
      await requireFile(environment.fileSystem, args[0]!);
      const form = outputForm(flags.text("write-out"));
      const { snapshotStatus } = await import("../../recovery/offline/snapshot/snapshot-status.ts");
      const skipHashCheck = flags.bool("skip-hash-check");
      // DIVERGES: etcdutl ignores --timeout here. etcdctl has no such flag.
      const lockTimeoutMs = flags.lookup("timeout")?.changed ? flags.durationMs("timeout") : 0;
      const status = await snapshotStatus(environment, args[0]!, { skipHashCheck, isStream, lockTimeoutMs });
      stdout(
        resultText(form, [
          { json: "hash", field: "Hash", heading: "hash", value: status.hash, short: status.hash.toString(16) },
          { json: "revision", field: "Revision", heading: "revision", value: status.revision },
          { json: "totalKey", field: "Keys", heading: "total keys", value: status.totalKey },
          {
            json: "totalSize",
            field: "Size",
            heading: "total size",
            value: status.totalSizeBytes,
            short: humanBytes(status.totalSizeBytes),
          },
          { json: "version", field: "Version", heading: "version", value: status.version },
        ]),
      );
    },
  };
}

export const RESTORE_FLAGS: readonly FlagSpec[] = [
  { name: "data-dir", kind: "string", default: "", usage: "Path to the output data directory", isDirectory: true },
  {
    name: "wal-dir",
    kind: "string",
    default: "",
    usage: "Path to the WAL directory (use --data-dir if none given)",
    isDirectory: true,
  },
  {
    name: "initial-cluster",
    refusesSecondValue: true,
    kind: "string",
    default: `default=${DEFAULT_PEER_URL}`,
    usage: "Initial cluster configuration for restore bootstrap",
  },
  {
    name: "initial-cluster-token",
    kind: "string",
    default: "etcd-cluster",
    usage: "Initial cluster token for the etcd cluster during restore bootstrap",
  },
  {
    name: "initial-advertise-peer-urls",
    refusesSecondValue: true,
    kind: "string",
    default: DEFAULT_PEER_URL,
    usage: "List of this member's peer URLs to advertise to the rest of the cluster",
  },
  { name: "name", kind: "string", default: "default", usage: "Human-readable name for this member" },
  {
    name: "skip-hash-check",
    kind: "bool",
    default: "false",
    usage: "Ignore snapshot integrity hash value (required if copied from data directory)",
  },
  {
    name: "initial-memory-map-size",
    kind: "uint64",
    default: String(INITIAL_MAP_BYTES),
    usage: "Initial memory map size of the database in bytes. It uses the default value if not defined or defined to 0",
  },
  {
    name: "bump-revision",
    kind: "uint64",
    default: "0",
    usage: "How much to increase the latest revision after restore",
  },
  {
    name: "mark-compacted",
    kind: "bool",
    default: "false",
    usage:
      "Mark the latest revision after restore as the point of scheduled compaction (required if --bump-revision > 0, disallowed otherwise)",
  },
];

function restoreCommand(commandContext: CommandContext, isStream = false): CommandSpec {
  return {
    use: "restore <filename> --data-dir {output dir} [options]",
    args: { max: Infinity },
    short: "Restores an etcd member snapshot to an etcd directory",
    flags: [...RESTORE_FLAGS, ...SALVAGE_FLAGS, ...MEMBER_FLAGS, ...USUAL_BACKUP_FLAGS],
    async run(invocation) {
      if (invocation.args.length !== 1)
        throw new ToolError("snapshot restore requires exactly one argument", ExitCode.BadArgs);
      await (await import("./snapshot-restore.ts")).runSnapshotRestore(commandContext, invocation, isStream);
    },
  };
}
