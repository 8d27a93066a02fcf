/** `snapshot restore` of etcdutl and etcdctl, with --member or with etcd's flags. */
import { join, relative, resolve } from "node:path";
import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { parentOf } from "../../base/text/parent-path.ts";
import { changing } from "../../base/text/printed-command.ts";
import { terminalLines, terminalText } from "../../base/text/terminal-text.ts";
import { databasePath } from "../../etcd/disk/data-dir.ts";
import { type CommandContext, requireFile } from "../../etcd/disk/tool-environment.ts";
import { entryCheck } from "../../etcd/member/entry-check.ts";
import { isInMember, logDir } from "../../recovery/backup/restore/old-data.ts";
import { oneStepLines } from "../../recovery/backup/restore/one-step-text.ts";
import { restoreMember, withWarningsOnly } from "../../recovery/backup/restore/restore-member.ts";
import type { RestoreSource } from "../../recovery/backup/restore/restore-options.ts";
import { snapshotSource } from "../../recovery/backup/restore/snapshot-source.ts";
import { lossSentences, saveLossReport } from "../../recovery/offline/salvage/loss-report.ts";
import { salvageSnapshot, withSalvageHint } from "../../recovery/offline/salvage/salvaged-snapshot.ts";
import { logRestoreAdvice } from "../../recovery/offline/snapshot/restore-advice.ts";
import type { Invocation } from "../cobra/command.ts";
import type { FlagSet } from "../cobra/flag-set.ts";
import { expectsNewest, isOneStep, usualBackup } from "./member-flags.ts";
import { etcdOptions, newestCheck, oneStepOptions } from "./one-step-options.ts";
import { requireTextOutput } from "./result-output.ts";
import { wantsSalvage } from "./salvage-flags.ts";

export async function runSnapshotRestore(
  commandContext: CommandContext,
  invocation: Invocation,
  isStream: boolean,
): Promise<void> {
  const { args, flags } = invocation;
  const run = isOneStep(flags) ? withMemberFlag : withEtcdFlags;
  await run(commandContext, invocation, sourceOf(commandContext, args[0]!, flags), isStream).catch((error: unknown) =>
    Promise.reject(wantsSalvage(flags) ? error : withSalvageHint(error)),
  );
}

function sourceOf({ environment, stderr }: CommandContext, path: string, flags: FlagSet): RestoreSource {
  const skipHashCheck = flags.bool("skip-hash-check");
  const source = snapshotSource(environment.fileSystem, path, skipHashCheck);
  if (!wantsSalvage(flags)) return { ...source, checkEntry: skipHashCheck ? entryCheck(path) : undefined };
  return {
    origin: source.origin,
    check: () => requireFile(environment.fileSystem, path),
    async fill(target) {
      const { report } = await salvageSnapshot(environment, { path, entryCheck }, target);
      for (const sentence of lossSentences(report)) stderr(`Warning: ${terminalText(sentence)}\n`);
      await saveLossReport(flags.text("salvage-report"), report);
    },
  };
}

/** Prints nothing, and logs as etcdutl does. */
async function withEtcdFlags(
  { environment }: CommandContext,
  { args, flags }: Invocation,
  source: RestoreSource,
): Promise<void> {
  const { logger } = environment;
  if (flags.bigint("bump-revision") > 0n !== flags.bool("mark-compacted"))
    throw new ToolError("--mark-compacted required if --revision-bump > 0", ExitCode.BadArgs).withHint(
      "give both --bump-revision=N and --mark-compacted, or neither.",
    );
  const options = etcdOptions(flags);
  const fields = {
    caller: "snapshot/v3_snapshot.go",
    path: args[0]!,
    "wal-dir": logDir(options),
    "data-dir": options.dataDir,
    "snap-dir": parentOf(databasePath(options.dataDir)),
    "initial-memory-map-size": flags.bigint("initial-memory-map-size"),
  };
  const check = async (): Promise<void> => {
    logger.info("restoring snapshot", fields);
    await source.check?.();
  };
  const restored = await restoreMember(environment, options, { ...source, check });
  logger.info("restored snapshot", fields);
  logRestoreAdvice(logger, options, restored);
}

async function withMemberFlag(
  { environment, stdout }: CommandContext,
  invocation: Invocation,
  source: RestoreSource,
  isStream: boolean,
): Promise<void> {
  const { args, flags } = invocation;
  const path = args[0]!;
  requireTextOutput(flags);
  const archives = usualBackup(flags);
  const newest = expectsNewest(flags, false) ? newestCheck(flags, { ownBackup: "required", archives }) : undefined;
  const options = { ...oneStepOptions(invocation), newest };
  await requireFile(environment.fileSystem, path);
  environment.ensureHeapForKeys?.(path);
  const restored = await restoreMember(withWarningsOnly(environment), options, source);
  const { aside, revision } = restored;
  const file = resolve(
    aside && isInMember(options, path) ? join(aside.dataDir, relative(options.dataDir, path)) : path,
  );
  const kept = ["skip-hash-check", "salvage", "expect-newest"]
    .filter((name) => flags.bool(name))
    .map((name) => `--${name}`);
  if (archives.length > 0) kept.push(`--usual-backup=${flags.text("usual-backup")}`);
  const lines = oneStepLines(restored, options, {
    state: `revision ${revision} of ${isStream ? "stdin" : path}`,
    leftBehind: ["All writes after the snapshot was saved. The snapshot cannot tell whether there were any."],
    file: isStream ? "the snapshot" : file,
    command: (member) => changing`etcdutl snapshot restore ${isStream ? "-" : file} ${member} ${kept}`,
  });
  stdout(`${terminalLines(lines.join("\n"))}\n`);
}
