/**
 * The command specs of etcdutl, with their handlers. Each handler imports its dependencies when it runs.
 * Source of behaviour: etcd etcdutl/ctl.go and etcdutl/*_command.go.
 */

import { ToolError } from "../../base/errors/tool-error.ts";
import { RELEASE_LINE } from "../../base/release.ts";
import { databasePath } from "../../etcd/disk/data-dir.ts";
import { type CommandContext, requireFile, storageFailure } from "../../etcd/disk/tool-environment.ts";
import { type CommandSpec, exactArgs, type ProgramSpec } from "../cobra/command.ts";
import { COMPLETION_COMMAND } from "../cobra/completion-command.ts";
import { ExitCode } from "../cobra/program.ts";
import { RELATED_TO_ETCDUTL } from "../related-commands.ts";
import { outputForm, resultText } from "./result-output.ts";
import { snapshotCommand } from "./snapshot-commands.ts";

export function etcdutlProgram(commandContext: CommandContext): ProgramSpec {
  return {
    use: "etcdutl",
    short: "An administrative command line tool for etcd3.",
    prefixMatching: true,
    repeatsUsageError: true,
    ...RELATED_TO_ETCDUTL,
    persistentFlags: [
      {
        name: "timeout",
        kind: "duration",
        default: "10s",
        usage: "time to wait to obtain a file lock on db file, 0 to block indefinitely",
      },
      {
        name: "write-out",
        shorthand: "w",
        kind: "string",
        default: "simple",
        usage: "set the output format (fields, json, protobuf, simple, table)",
        choices: ["fields", "json", "protobuf", "simple", "table"],
      },
    ],
    commands: [
      defragCommand(commandContext),
      snapshotCommand(commandContext),
      hashKvCommand(commandContext),
      versionCommand(commandContext),
      migrateCommand(commandContext),
      COMPLETION_COMMAND,
    ],
  };
}

function defragCommand({ environment }: CommandContext): CommandSpec {
  return {
    use: "defrag",
    short: "Defragments the storage of the etcd",
    flags: [
      {
        name: "data-dir",
        refusesSecondValue: true,
        kind: "string",
        default: "",
        usage: "Required. Defragments a data directory not in use by etcd.",
        isDirectory: true,
        required: true,
      },
    ],
    async run({ flags }) {
      const dataDir = flags.text("data-dir");
      const fail = (error: unknown): never => {
        const failure = error instanceof ToolError ? error : storageFailure(error);
        if (failure === undefined) throw error;
        throw new ToolError(`Failed to defragment etcd data[${dataDir}] (${failure.message})`, ExitCode.Error, error);
      };
      await requireFile(environment.fileSystem, databasePath(dataDir)).catch(fail);
      const { withDatabase } = await import("./member-database.ts");
      const { keepingClaim } = await import("../../recovery/markers/member-record.ts");
      const location = { fileSystem: environment.fileSystem, dirs: { root: dataDir } };
      const { keepingOwner } = await import("../../recovery/offline/ownership.ts");
      const { RECORD_PATH } = await import("../../recovery/rules/markers.ts");
      await withDatabase(environment, dataDir, flags.durationMs("timeout"), (backend) =>
        keepingOwner(environment, `${dataDir}/${RECORD_PATH}`, () =>
          keepingClaim(location, () => backend.defragment()),
        ).catch(fail),
      );
    },
  };
}

function hashKvCommand({ environment, stdout }: CommandContext): CommandSpec {
  return {
    use: "hashkv <filename>",
    short: "Prints the KV history hash of a given file",
    checkArgs: exactArgs(1),
    flags: [{ name: "rev", kind: "int64", default: "0", usage: "maximum revision to hash (default: latest revision)" }],
    async run({ args, flags }) {
      const form = outputForm(flags.text("write-out"));
      // DIVERGES: etcdutl prints the hash of no keys, on which all files agree (ADR 0071).
      if (flags.number("rev") < 0) throw new ToolError("--rev must not be negative", ExitCode.BadArgs);
      const { hashKeyValues } = await import("./key-value-hash.ts");
      const result = await hashKeyValues(environment, {
        path: args[0]!,
        revision: flags.number("rev"),
        lockTimeoutMs: flags.durationMs("timeout"),
      });
      stdout(
        resultText(form, [
          { json: "hash", field: "Hash", heading: "hash", value: result.hash },
          { json: "hashRevision", field: "Hash revision", heading: "hash revision", value: result.revision },
          {
            json: "compactRevision",
            field: "Compact revision",
            heading: "compact revision",
            value: result.compactRevision,
          },
        ]),
      );
    },
  };
}

function migrateCommand({ environment }: CommandContext): CommandSpec {
  return {
    use: "migrate",
    short: "Migrates schema of etcd data dir files to make them compatible with different etcd version",
    flags: [
      {
        name: "data-dir",
        refusesSecondValue: true,
        kind: "string",
        default: "",
        usage: "Path to the etcd data dir",
        isDirectory: true,
        required: true,
      },
      {
        name: "target-version",
        kind: "string",
        default: "",
        usage: 'Target etcd version to migrate contents of data dir. Minimal value 3.5. Format "X.Y" for example 3.6.',
        required: true,
      },
      {
        name: "force",
        kind: "bool",
        default: "false",
        usage: "Ignore migration failure and forcefully override storage version. Not recommended.",
      },
    ],
    async run({ flags }) {
      const { migrate, migrationTarget, startRefusal } = await import("./storage-migration.ts");
      const target = migrationTarget(flags.text("target-version"));
      const dataDir = flags.text("data-dir");
      const options = { dataDir, target, force: flags.bool("force") };
      await requireFile(environment.fileSystem, databasePath(dataDir));
      const { withDatabase } = await import("./member-database.ts");
      let refusal: ToolError | undefined;
      await withDatabase(environment, dataDir, flags.durationMs("timeout"), async (backend) => {
        await migrate(environment, backend, options);
        backend.endBatch();
        refusal = startRefusal(backend, target);
      });
      if (refusal === undefined) return;
      if (!options.force) throw refusal;
      environment.logger.warn(refusal.message, { "next-step": refusal.hint });
    },
  };
}

function versionCommand({ stdout }: CommandContext): CommandSpec {
  return {
    use: "version",
    short: "Prints the version of etcdutl",
    async run() {
      const { SERVER_VERSION_TEXT, SERVER_MINOR_VERSION } = await import("../../etcd/state/version/server-version.ts");
      const { major, minor } = SERVER_MINOR_VERSION;
      stdout(`etcdutl version: ${SERVER_VERSION_TEXT}\nAPI version: ${major}.${minor}\n${RELEASE_LINE}`);
    },
  };
}
