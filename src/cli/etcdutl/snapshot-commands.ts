/**
 * The command specs and handlers of `etcdutl snapshot status|restore`. Source of behaviour: etcd
 * etcdutl/snapshot_command.go.
 */

import { ToolError } from "../../base/errors/tool-error.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import { cleanUrlList } from "../../base/text/url-list.ts";
import { DEFAULT_PEER_URL, logRestoreAdvice } from "../../offline/snapshot/restore-advice.ts";
import { type CommandContext, requireFile } from "../../offline/tool-environment.ts";
import type { CommandSpec, Invocation } from "../cobra/command.ts";
import type { FlagSpec } from "../cobra/flag-set.ts";
import { ExitCode } from "../cobra/program.ts";
import { isOneStep, MEMBER_FLAGS } from "./member-flags.ts";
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
      const { withPipedSnapshot } = await import("../../offline/snapshot/piped-snapshot.ts");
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
      const { snapshotStatus } = await import("../../offline/snapshot/snapshot-status.ts");
      const skipHashCheck = flags.bool("skip-hash-check");
      const status = await snapshotStatus(environment, args[0]!, { skipHashCheck, isStream });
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
    short: "Restores an etcd member snapshot to an etcd directory",
    flags: [...RESTORE_FLAGS, ...SALVAGE_FLAGS, ...MEMBER_FLAGS],
    async run(invocation) {
      const { args, flags } = invocation;
      if (args.length !== 1) throw new ToolError("snapshot restore requires exactly one argument", ExitCode.BadArgs);
      if (!isOneStep(flags)) return await restore(commandContext, invocation);
      await (await import("./snapshot-member.ts")).restoreSnapshotMember(commandContext, invocation, isStream);
    },
  };
}

async function restore({ environment, stderr }: CommandContext, { args, flags }: Invocation): Promise<void> {
  const bump = flags.bigint("bump-revision");
  if (bump > 0n !== flags.bool("mark-compacted"))
    throw new ToolError("--mark-compacted required if --revision-bump > 0", ExitCode.BadArgs).withHint(
      "give both --bump-revision=N and --mark-compacted, or neither.",
    );
  if (bump > BigInt(Number.MAX_SAFE_INTEGER))
    throw new ToolError(`revisions above ${Number.MAX_SAFE_INTEGER} are not supported`, ExitCode.BadArgs);
  const name = flags.text("name");
  const dataDir = flags.text("data-dir");
  const { restoreDatabase, restoreSnapshot } = await import("../../offline/snapshot/snapshot-restore.ts");
  const skipHashCheck = flags.bool("skip-hash-check");
  const options = {
    snapshotPath: args[0]!,
    name,
    dataDir: dataDir === "" ? `${name}.etcd` : dataDir,
    walDir: flags.text("wal-dir"),
    peerURLs: cleanUrlList(flags.text("initial-advertise-peer-urls")),
    initialCluster: cleanUrlList(flags.text("initial-cluster")).join(","),
    initialClusterToken: flags.text("initial-cluster-token"),
    skipHashCheck,
    checkEntry: skipHashCheck ? (await import("../../server/member/entry-check.ts")).entryCheck(args[0]!) : undefined,
    initialMemoryMapBytes: flags.bigint("initial-memory-map-size"),
    revisionBump: Number(bump),
  };
  if (wantsSalvage(flags)) {
    const { salvageSnapshot } = await import("../../offline/salvage/salvaged-snapshot.ts");
    const { lossSentences, saveLossReport } = await import("../../offline/salvage/loss-report.ts");
    const { entryCheck } = await import("../../server/member/entry-check.ts");
    await requireFile(environment.fileSystem, args[0]!);
    await restoreDatabase(environment, options, async (path) => {
      const { report } = await salvageSnapshot(environment, { path: args[0]!, entryCheck }, path);
      for (const sentence of lossSentences(report)) stderr(`Warning: ${terminalText(sentence)}\n`);
      await saveLossReport(flags.text("salvage-report"), report);
    });
  } else
    await restoreSnapshot(environment, options).catch(async (error: unknown) => {
      throw (await import("../../offline/salvage/salvaged-snapshot.ts")).withSalvageHint(error);
    });
  logRestoreAdvice(environment.logger, options);
}
