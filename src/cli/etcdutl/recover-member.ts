/**
 * `etcdutl recover --member`: recovers the cluster's state from the data directories of stopped members (the sources),
 * and restores one member from it in place. The other machines do not have those directories, so the state is also
 * saved as a snapshot, from which they restore the same cluster.
 */
import { resolve } from "node:path";
import { ToolError } from "../../base/errors/tool-error.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { withClosing } from "../../base/io/closing.ts";
import { changing } from "../../base/text/printed-command.ts";
import { terminalLines } from "../../base/text/terminal-text.ts";
import type { ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import { entryCheck } from "../../etcd/member/entry-check.ts";
import { newestFlags } from "../../recovery/backup/restore/newest-state.ts";
import { finishMove, interruptedMove, withOldDataLocked } from "../../recovery/backup/restore/old-data.ts";
import { oneStepLines } from "../../recovery/backup/restore/one-step-text.ts";
import { restoreMember, withWarningsOnly } from "../../recovery/backup/restore/restore-member.ts";
import type { BackupPlace, NamedBySource } from "../../recovery/backup/restore/restore-options.ts";
import { handOver, ownerOf } from "../../recovery/offline/ownership.ts";
import { appendChecksum } from "../../recovery/offline/replay/snapshot-checksum.ts";
import { copySnapshot, openSnapshot } from "../../recovery/offline/snapshot/snapshot-copy.ts";
import { recoverySource } from "../../recovery/recover/new-member.ts";
import type { RecoveryPlan } from "../../recovery/recover/recovery-plan.ts";

/**
 * Throws ToolError if the member's own data directory is one of the sources and an interrupted restore has already
 * moved its data aside. A half-finished move is completed first if `mayChange` is true.
 */
export async function requireSourceInPlace(
  environment: ToolEnvironment,
  options: NamedBySource,
  sources: readonly string[],
  mayChange: boolean,
): Promise<void> {
  if (!sources.some((path) => resolve(path) === resolve(options.dataDir))) return;
  const aside = await withOldDataLocked(environment, options, async () => {
    const found = await interruptedMove(environment, options);
    if (found === undefined || found.moved === "none") return undefined;
    if (found.moved === "all") return found.aside;
    if (mayChange) return await finishMove(environment, options);
    throw new ToolError(`an interrupted restore has moved a part of the data of ${goQuote(options.dataDir)}`).withHint(
      "add --yes. The command then only completes that move, and names the source to give instead.",
    );
  });
  if (aside === undefined) return;
  const log = aside.walDir === "" ? "" : `, and ${goQuote(aside.walDir)} as its --source-wal-dir`;
  throw new ToolError(`an interrupted restore has moved the data of ${goQuote(options.dataDir)}`).withHint(
    `give ${goQuote(aside.dataDir)} as the source instead${log}.`,
  );
}

export interface Recovered {
  /** The recovered revision, before it is raised. */
  readonly revision: number;
  readonly text: string;
}

export interface RecoveryChoices {
  /** The value of --backup-url, if it was given. */
  readonly givenUrl: string | undefined;
  /** True if the other machines are to check for later writes. */
  readonly expectsNewest: boolean;
  /** Unlocks the member's own data directory, if it is one of the sources. */
  readonly release: () => Promise<void>;
}

/** Restores the member, and resolves to the report to print. */
export async function recoverMember(
  environment: ToolEnvironment,
  plan: RecoveryPlan,
  options: NamedBySource,
  { givenUrl, expectsNewest, release }: RecoveryChoices,
): Promise<Recovered> {
  const { fileSystem } = environment;
  const file = resolve(options.dataDir, `recovered-${plan.id}.db`);
  const partial = `${file}.part`;
  const source = recoverySource(environment, plan);
  try {
    const restored = await restoreMember(withWarningsOnly(environment), options, {
      ...source,
      async fill(path) {
        await source.fill(path);
        const database = await openSnapshot(fileSystem, path, true);
        await withClosing(database.file, () => copySnapshot(fileSystem, database, partial));
        await appendChecksum(fileSystem, partial);
      },
      release,
      checkEntry: entryCheck(plan.chosen.databasePath),
    });
    const { revision } = source.reached();
    const hasOthers = restored.members.length > 1;
    if (hasOthers) {
      await fileSystem.rename(partial, file);
      await fileSystem.syncDirectory(options.dataDir);
      const owner = await ownerOf(environment, options.dataDir);
      if (owner !== undefined) await handOver(environment, [file], owner);
    }
    const newest = expectsNewest ? newestFlags(usualBackup(plan, givenUrl)) : [];
    const lines = oneStepLines(restored, options, {
      state: `revision ${revision}`,
      leftBehind: ['The writes under "What may be lost" above.'],
      file,
      cleanUp: `Delete ${file} and its copies afterwards.`,
      command: (member) => changing`etcdutl snapshot restore ${file} ${member} ${newest}`,
    });
    return { revision, text: `${terminalLines(lines.join("\n"))}\n` };
  } finally {
    // Ignore a cleanup error, which would hide the recovery's own error.
    await fileSystem.remove(partial).catch(() => undefined);
  }
}

/** Names the backup for machines that have lost their data directory. */
function usualBackup({ archive, directories }: RecoveryPlan, givenUrl: string | undefined): BackupPlace | undefined {
  const url = directories.find(({ backup }) => backup?.url !== undefined)?.backup?.url ?? givenUrl;
  return archive === undefined || url === undefined ? undefined : { url, history: archive.history };
}
