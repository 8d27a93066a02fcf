/**
 * `etcdutl recover`: builds a new cluster from the data directories of stopped members. These sources stay locked from
 * the moment they are read until the new member is written.
 */

import { resolve } from "node:path";
import type { OneStepOptions } from "../../backup/restore/one-step.ts";
import { absoluteArchiveUrl } from "../../backup/store/archive-url.ts";
import { ExitCode } from "../../base/errors/exit-code.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { changing, type PrintedCommand } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { cleanUrlList } from "../../base/text/url-list.ts";
import { saveLossReport } from "../../offline/salvage/loss-report.ts";
import { type Scratch, withScratch } from "../../offline/salvage/scratch.ts";
import type { CommandContext, ToolEnvironment } from "../../offline/tool-environment.ts";
import { ConflictError } from "../../recover/agreement.ts";
import { readArchiveSource } from "../../recover/archive-source.ts";
import { ARCHIVE_NAME, knownLoss, planFromSources, sourceName } from "../../recover/chosen-sources.ts";
import { requireClusterDown } from "../../recover/live-members.ts";
import { checkNewMember, type NewMember, writeNewMember } from "../../recover/new-member.ts";
import { planRecovery, type RecoveryPlan } from "../../recover/recovery-plan.ts";
import { nextStepsText, planText } from "../../recover/recovery-text.ts";
import { openStoppedMember, type StoppedMember } from "../../recover/stopped-member.ts";
import { entryCheck } from "../../server/member/entry-check.ts";
import { databasePath } from "../../storage/data-dir.ts";
import { absolutePath, absoluteValue } from "../absolute-paths.ts";
import { historyOf, withArchive } from "../backup/archive-flags.ts";
import { csvField, repeatedCommand, withHistoryCommands } from "../backup/history-commands.ts";
import type { Invocation } from "../cobra/command.ts";
import type { FlagSet } from "../cobra/flag-set.ts";
import { isOneStep } from "./member-flags.ts";
import { oneStepOptions } from "./one-step-options.ts";
import { recoverMember, requireSourceInPlace } from "./recover-member.ts";
import { wantsSalvage } from "./salvage-flags.ts";

const REVISION_BUMP_MAX = 2 ** 50;

export async function runRecover(commandContext: CommandContext, invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const { environment } = commandContext;
  const walDirs = flags.list("source-wal-dir");
  if (args.length === 0)
    throw badArgs("recover needs the data directory of a stopped member").withHint(
      "if none is left, use `etcdutl backup restore` or `etcdutl snapshot restore`.",
    );
  if (walDirs.length > 0 && walDirs.length !== args.length)
    throw badArgs("--source-wal-dir needs one entry for each data directory");
  const member = isOneStep(flags) ? oneStepOptions(invocation, flags.number("bump-revision")) : newMember(flags);
  if (member.revisionBump < 1 || member.revisionBump > REVISION_BUMP_MAX)
    throw badArgs(`--bump-revision must be between 1 and ${REVISION_BUMP_MAX}`);
  if ("token" in member) await requireSourceInPlace(environment, member, args, flags.bool("yes"));
  else await checkNewMember(environment, member, [...args, ...walDirs.filter((path) => path !== "")]);
  wantsSalvage(flags);
  for (const path of args) {
    const { fileSystem } = environment;
    if ((await fileSystem.stat(path))?.isDirectory && (await fileSystem.stat(databasePath(path))))
      environment.ensureHeapForKeys?.(databasePath(path));
  }
  await withScratch(async (scratch) => {
    const directories: StoppedMember[] = [];
    try {
      for (const [at, path] of args.entries()) {
        const options = {
          walDir: walDirs[at] ?? ownWalDir(member, path),
          scratch,
          entryCheck,
          keepsLog: args.length > 1,
        };
        directories.push(await openStoppedMember(environment, path, options));
      }
      const commandFor = (history: string, candidates: readonly string[]): PrintedCommand => {
        const fits = (each: StoppedMember): boolean =>
          each.history === history || !candidates.includes(each.history ?? "");
        return narrowedCommand(invocation, directories.map(fits), { history });
      };
      const plan = await withHistoryCommands(invocation, { url: flags.text("backup-url"), commandFor }, () =>
        makePlan(environment, directories, flags, scratch),
      );
      const revisionBump = member.revisionBump + (plan.archive?.revisionsAhead ?? 0);
      await executePlan(commandContext, plan, { ...member, revisionBump }, flags);
    } catch (error) {
      throw error instanceof ConflictError ? withCommands(error, invocation, directories) : error;
    } finally {
      await Promise.all(directories.map((directory) => directory.close()));
    }
  });
}

/** Returns the member's --wal-dir if `source` is the member's own data directory. */
function ownWalDir({ dataDir, walDir }: NewMember | OneStepOptions, source: string): string | undefined {
  return resolve(source) === resolve(dataDir) ? walDir : undefined;
}

async function makePlan(
  environment: ToolEnvironment,
  directories: readonly StoppedMember[],
  flags: FlagSet,
  scratch: Scratch,
): Promise<RecoveryPlan> {
  const alone = planRecovery(directories);
  const url = flags.text("backup-url");
  if (url === "") return await planFromSources(environment, directories, undefined);
  const withBackup = async (fetchesOlder: boolean): Promise<RecoveryPlan> => {
    const options = { history: historyOf(flags), scratchPath: await scratch(), fetchesOlder };
    const source = await withArchive(url, flags, (archive) => readArchiveSource(environment, archive, alone, options));
    return await planFromSources(environment, directories, source);
  };
  // A backup archive that is older than the directories is normally not read. It is needed if the directories alone
  // would lose data to damage, or conflict with each other.
  const needsOlder = await planFromSources(environment, directories, undefined).then(
    (plan) => knownLoss(plan) !== undefined,
    (error: unknown) => error instanceof ConflictError || Promise.reject(error),
  );
  return await withBackup(needsOlder);
}

/** Extends a conflict error with one `recover` command for each group of sources that agree. */
function withCommands(error: ConflictError, invocation: Invocation, directories: readonly StoppedMember[]): ToolError {
  const choices = error.groups.map((group) => {
    const has = (name: string): boolean => group.some((each) => each.name === name);
    const kept = directories.map((each) => has(sourceName(each)));
    const dropped = ["--yes", ...(has(ARCHIVE_NAME) ? [] : ["--backup-url=", "--history=", "--identity="])];
    const repeated = narrowedCommand(invocation, kept, {}).filter(
      (word) => !dropped.some((start) => word.startsWith(start)),
    );
    return shellCommand(changing`${repeated}`);
  });
  const message = `${error.message}. Each of these commands uses sources that agree:\n  ${choices.join("\n  ")}`;
  return new ToolError(message).withHint("`etcdctl diff PREFIX --from DIR --to DIR` shows the keys that differ.");
}

/**
 * Returns the user's command with only the `kept` source directories. If none is kept, returns an `etcdutl backup
 * restore` command instead.
 */
function narrowedCommand(
  invocation: Invocation,
  kept: readonly boolean[],
  fixed: Record<string, string>,
): PrintedCommand {
  const { flags } = invocation;
  const isKept = (_: string, at: number): boolean => kept[at]!;
  const args = invocation.args.filter(isKept);
  if (args.length === 0) return archiveRestore(flags, fixed.history ?? historyOf(flags));
  const walDirs = flags.list("source-wal-dir").filter(isKept).map(absolutePath).map(csvField).join(",");
  const repeated = repeatedCommand({ ...invocation, args }, { ...fixed, "source-wal-dir": walDirs }).filter(
    (word) => word !== "--source-wal-dir=" && !word.startsWith("--plan="),
  );
  return changing`${repeated}`;
}

function archiveRestore(flags: FlagSet, history: string | undefined): PrintedCommand {
  const shared = ["data-dir", "wal-dir", "member", "initial-cluster", "name", "initial-advertise-peer-urls"];
  const lone = isOneStep(flags) ? undefined : newMember(flags);
  const options = [
    ...shared.filter((each) => flags.changed(each)).map((each) => `--${each}=${absoluteValue(each, flags.text(each))}`),
    ...(flags.bool("drop-leases") ? ["--drop-leases"] : []),
    ...(history === undefined ? [] : [`--history=${history}`]),
    ...flags.list("identity").map((path) => `--identity=${csvField(absolutePath(path))}`),
    ...(lone === undefined ? [] : [`--initial-cluster=${lone.peerURLs.map((url) => `${lone.name}=${url}`).join(",")}`]),
  ];
  return changing`etcdutl backup restore ${absoluteArchiveUrl(flags.text("backup-url"))} ${options}`;
}

async function executePlan(
  { environment, stdout }: CommandContext,
  plan: RecoveryPlan,
  member: NewMember | OneStepOptions,
  flags: FlagSet,
): Promise<void> {
  await requireClusterDown(plan, flags.list("assume-down"));
  stdout(planText(plan, member));
  if (flags.changed("plan") && flags.text("plan") !== plan.id)
    throw new ToolError(`the sources have changed since that plan. The one above is --plan=${plan.id}`);
  const loss = knownLoss(plan);
  const lacksConsent = loss !== undefined && !flags.bool("salvage");
  await saveLossReport(flags.text("salvage-report"), loss);
  if (lacksConsent && (flags.bool("yes") || plan.chosen.loss !== undefined))
    throw new ToolError("the sources are damaged, and this plan loses data: --salvage accepts that").withHint(
      "first add every other directory that is left, and --backup-url if there is a backup.",
    );
  if (!flags.bool("yes")) {
    const consent = lacksConsent ? "--salvage " : "";
    stdout(`Nothing was written. To go ahead, repeat the command with: ${consent}--yes --plan=${plan.id}\n`);
    return;
  }
  const { revision, text } = await ("token" in member
    ? recoverMember(environment, plan, member)
    : recoverAlone(environment, plan, member));
  await saveLossReport(flags.text("salvage-report"), knownLoss(plan, revision));
  if (loss !== plan.chosen.loss) stdout(`Revisions after ${revision} are lost.\n`);
  stdout(text);
}

async function recoverAlone(
  environment: ToolEnvironment,
  plan: RecoveryPlan,
  member: NewMember,
): Promise<{ readonly revision: number; readonly text: string }> {
  const checkEntry = entryCheck(plan.chosen.databasePath);
  const reached = await writeNewMember(environment, plan, { ...member, checkEntry });
  return { revision: reached.revision, text: nextStepsText(plan, member, reached) };
}

function newMember(flags: FlagSet): NewMember {
  const missing = ["data-dir", "name", "initial-advertise-peer-urls"].filter((name) => flags.text(name) === "");
  if (missing.length > 0)
    throw badArgs(`recover needs --${missing.join(", --")} for the new member`).withHint(
      "to keep the members' names and addresses, give only --member and its usual --data-dir.",
    );
  for (const name of ["initial-cluster", "initial-cluster-token"])
    if (flags.changed(name)) throw badArgs(`--${name} needs --member`);
  return {
    name: flags.text("name"),
    peerURLs: cleanUrlList(flags.text("initial-advertise-peer-urls")),
    dataDir: flags.text("data-dir"),
    walDir: flags.text("wal-dir"),
    revisionBump: flags.number("bump-revision"),
  };
}

function badArgs(message: string): ToolError {
  return new ToolError(message, ExitCode.BadArgs);
}
