/**
 * `etcdutl recover`: builds a new cluster from the data directories of stopped members. These sources stay locked from
 * the moment they are read until the new member's database is built.
 */

import { randomUUID } from "node:crypto";
import { resolve } from "node:path";
import { ExitCode } from "../../base/errors/exit-code.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { runAllSteps } from "../../base/io/closing.ts";
import { changing, type PrintedCommand } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { cleanUrlList } from "../../base/text/url-list.ts";
import { wrappedText } from "../../base/text/wrapped-text.ts";
import { databasePath } from "../../etcd/disk/data-dir.ts";
import type { CommandContext, ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import { absoluteArchiveUrl } from "../../etcd/member/config/archive-url.ts";
import { entryCheck } from "../../etcd/member/entry-check.ts";
import { isMissingLocation } from "../../recovery/backup/open-archive.ts";
import { HistoryChoiceError } from "../../recovery/backup/restore/history-choice.ts";
import { restoreMember, withWarningsOnly } from "../../recovery/backup/restore/restore-member.ts";
import type { NamedByFlags, NamedBySource, RestoreOptions } from "../../recovery/backup/restore/restore-options.ts";
import { saveLossReport } from "../../recovery/offline/salvage/loss-report.ts";
import { type Scratch, withScratch } from "../../recovery/offline/salvage/scratch.ts";
import { RESTART_CONTROLLERS } from "../../recovery/offline/snapshot/restore-advice.ts";
import { ConflictError } from "../../recovery/recover/agreement.ts";
import { readArchiveSource } from "../../recovery/recover/archive-source.ts";
import { ARCHIVE_NAME, knownLoss, planFromSources, sourceName } from "../../recovery/recover/chosen-sources.ts";
import { requireClusterDown } from "../../recovery/recover/live-members.ts";
import { checkNewMember, recoverySource, resolved } from "../../recovery/recover/new-member.ts";
import { planRecovery, type RecoveryPlan } from "../../recovery/recover/recovery-plan.ts";
import { nextStepsText, planText } from "../../recovery/recover/recovery-text.ts";
import { openStoppedMember, type StoppedMember } from "../../recovery/recover/stopped-member.ts";
import { absolutePath, absoluteValue } from "../absolute-paths.ts";
import { givenArchiveFlag, historyOf, withArchive } from "../backup/archive-flags.ts";
import { csvField, repeatedCommand, withHistoryCommands } from "../backup/history-commands.ts";
import type { Invocation } from "../cobra/command.ts";
import type { FlagSet } from "../cobra/flag-set.ts";
import { expectsNewest, isOneStep, requestedBump } from "./member-flags.ts";
import { identityFlags, newestCheck, oneStepOptions } from "./one-step-options.ts";
import { type Recovered, recoverMember, requireSourceInPlace } from "./recover-member.ts";
import { requireTextOutput } from "./result-output.ts";
import { wantsSalvage } from "./salvage-flags.ts";

const WITHOUT_BACKUP =
  "To go on without the backup, and lose the writes that only it holds, add an empty --backup-url=";

export async function runRecover(commandContext: CommandContext, invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const { environment } = commandContext;
  requireTextOutput(flags);
  const walDirs = flags.list("source-wal-dir");
  if (args.length === 0)
    throw badArgs("recover needs the data directory of a stopped member").withHint(
      "if none is left, use `etcdutl backup restore` or `etcdutl snapshot restore`.",
    );
  if (walDirs.length > 0 && walDirs.length !== args.length)
    throw badArgs("--source-wal-dir needs one entry for each data directory");
  const member = isOneStep(flags) ? oneStepOptions(invocation) : newMember(flags);
  if ("seats" in member) await requireSourceInPlace(environment, member, args, flags.bool("yes"));
  else await checkNewMember(environment, member, [...args, ...walDirs.filter((path) => path !== "")]);
  wantsSalvage(flags);
  for (const path of args) {
    const { fileSystem } = environment;
    if ((await fileSystem.stat(path))?.isDirectory && (await fileSystem.stat(databasePath(path))))
      environment.ensureHeapForKeys?.(databasePath(path));
  }
  await withScratch(async (scratch) => {
    const directories: StoppedMember[] = [];
    let url = "";
    try {
      for (const [at, path] of args.entries()) {
        const options = {
          walDir: walDirs[at] ?? ownWalDir(member, path),
          scratch,
          entryCheck,
          waitsForLock: true,
          keepsLog: args.length > 1,
        };
        directories.push(await openStoppedMember(environment, path, options));
      }
      url = backupUrlOf(flags, directories);
      const commandFor = (history: string, candidates: readonly string[]): PrintedCommand => {
        const fits = (each: StoppedMember): boolean =>
          each.history === history || !candidates.includes(each.history ?? "");
        return narrowedCommand(invocation, url, directories.map(fits), { history });
      };
      const plan = await withHistoryCommands(invocation, { url, commandFor }, () =>
        makePlan(environment, directories, url, flags, scratch),
      );
      await executePlan(commandContext, plan, member, flags, () =>
        "seats" in member
          ? recoverInPlace(environment, plan, member, { flags, directories, url })
          : recoverAlone(environment, plan, member),
      );
    } catch (error) {
      throw error instanceof ConflictError ? withCommands(error, invocation, url, directories) : error;
    } finally {
      await Promise.all(directories.map((directory) => directory.close()));
    }
  });
}

/** Returns the member's --wal-dir if `source` is the member's own data directory. */
function ownWalDir({ dataDir, walDir }: RestoreOptions, source: string): string | undefined {
  return resolve(source) === resolve(dataDir) ? walDir : undefined;
}

/** Returns the archive to compare: the given one, or else the directories' own. Empty for none. Throws ToolError. */
function backupUrlOf(flags: FlagSet, directories: readonly StoppedMember[]): string {
  const shipper = directories.find(({ backup }) => backup !== undefined);
  if (flags.changed("backup-url")) return flags.text("backup-url");
  if (shipper === undefined) {
    const unused = givenArchiveFlag(flags);
    if (unused === undefined) return "";
    throw badArgs(`--${unused} needs --backup-url, because these directories name no backup`).withHint(WITHOUT_BACKUP);
  }
  const [url, ...others] = new Set(directories.flatMap(({ backup }) => backup?.url ?? []));
  if (url !== undefined && others.length === 0) return url;
  const places = url === undefined ? `history ${shipper.history}` : [url, ...others].join(" and ");
  throw new ToolError(`these directories have a backup (${places}), which may hold newer writes`).withHint(
    `give its --backup-url. ${WITHOUT_BACKUP}`,
  );
}

async function makePlan(
  environment: ToolEnvironment,
  directories: readonly StoppedMember[],
  url: string,
  flags: FlagSet,
  scratch: Scratch,
): Promise<RecoveryPlan> {
  const alone = planRecovery(directories);
  if (url === "") return await planFromSources(environment, directories, undefined);
  const withBackup = async (fetchesOlder: boolean): Promise<RecoveryPlan> => {
    const options = { history: historyOf(flags), scratchPath: await scratch(), fetchesOlder };
    const source = await withArchive(url, flags, (archive) =>
      readArchiveSource(environment, archive, alone, options),
    ).catch((error: unknown) => {
      // A member that has never uploaded has no directory, but prints this command with its --backup-url.
      if (flags.changed("backup-url") && error instanceof ToolError && isMissingLocation(error))
        throw error.withHint(`check that its volume is mounted. ${WITHOUT_BACKUP}`);
      if (flags.changed("backup-url") || error instanceof ConflictError || error instanceof HistoryChoiceError)
        throw error;
      throw new ToolError(`cannot compare these directories with their backup at ${url}: ${reasonOf(error)}`).withHint(
        `make it readable here, or give its present --backup-url. ${WITHOUT_BACKUP}`,
      );
    });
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
function withCommands(
  error: ConflictError,
  invocation: Invocation,
  url: string,
  directories: readonly StoppedMember[],
): ToolError {
  const choices = error.groups.map((group) => {
    const has = (name: string): boolean => group.some((each) => each.name === name);
    const kept = directories.map((each) => has(sourceName(each)));
    const dropsBackup = url !== "" && !has(ARCHIVE_NAME);
    const dropped = ["--yes", ...(dropsBackup ? ["--history=", "--identity="] : [])];
    const repeated = narrowedCommand(invocation, url, kept, dropsBackup ? { "backup-url": "" } : {}).filter(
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
  url: string,
  kept: readonly boolean[],
  fixed: Record<string, string>,
): PrintedCommand {
  const { flags } = invocation;
  const isKept = (_: string, at: number): boolean => kept[at]!;
  const args = invocation.args.filter(isKept);
  if (args.length === 0) return archiveRestore(flags, url, fixed.history ?? historyOf(flags));
  const walDirs = flags.list("source-wal-dir").filter(isKept).map(absolutePath).map(csvField).join(",");
  // Whoever leaves out a directory gives up its writes, also on that directory's machine.
  const choice = isOneStep(flags) && kept.includes(false) ? { "expect-newest": "false" } : {};
  const repeated = repeatedCommand({ ...invocation, args }, { ...fixed, ...choice, "source-wal-dir": walDirs }).filter(
    (word) => word !== "--source-wal-dir=" && !word.startsWith("--plan="),
  );
  return changing`${repeated}`;
}

function archiveRestore(flags: FlagSet, url: string, history: string | undefined): PrintedCommand {
  const shared = ["data-dir", "wal-dir", "member", "initial-cluster", "name", "initial-advertise-peer-urls"];
  const lone = isOneStep(flags) ? undefined : newMember(flags);
  const options = [
    ...shared.filter((each) => flags.changed(each)).map((each) => `--${each}=${absoluteValue(each, flags.text(each))}`),
    ...(flags.bool("drop-leases") ? ["--drop-leases"] : []),
    ...(lone === undefined ? ["--expect-newest=false"] : []),
    ...(history === undefined ? [] : [`--history=${history}`]),
    ...identityFlags(flags.list("identity")),
    ...(lone === undefined ? [] : [`--initial-cluster=${lone.initialCluster}`]),
  ];
  return changing`etcdutl backup restore ${absoluteArchiveUrl(url)} ${options}`;
}

async function executePlan(
  { environment, stdout }: CommandContext,
  plan: RecoveryPlan,
  member: RestoreOptions,
  flags: FlagSet,
  write: () => Promise<Recovered>,
): Promise<void> {
  await requireClusterDown(environment.clock, plan, flags.list("assume-down"));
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
  const { revision, text } = await write();
  await saveLossReport(flags.text("salvage-report"), knownLoss(plan, revision));
  if (loss !== plan.chosen.loss) stdout(`Revisions after ${revision} are lost.\n`);
  stdout(text);
}

async function recoverInPlace(
  environment: ToolEnvironment,
  plan: RecoveryPlan,
  member: NamedBySource,
  { flags, directories, url }: { flags: FlagSet; directories: readonly StoppedMember[]; url: string },
): Promise<Recovered> {
  const givenUrl = flags.changed("backup-url") ? flags.text("backup-url") : undefined;
  const own: StoppedMember[] = [];
  const ownPath = await resolved(member.dataDir);
  for (const each of directories) if ((await resolved(each.dataDir)) === ownPath) own.push(each);
  // The plan has ranked the sources and their backup. That leaves the member's own directory, unless it is a source.
  const check = newestCheck(flags, {
    ownBackup: "skipped",
    readUrl: url || undefined,
    directories: flags.changed("source-wal-dir") ? [] : directories.map(({ dataDir }) => resolve(dataDir)),
  });
  const newest = own.length === 0 && expectsNewest(flags, true) ? check : undefined;
  return await recoverMember(
    environment,
    plan,
    { ...member, newest },
    {
      givenUrl,
      // Going on without the backup holds for all machines.
      expectsNewest: expectsNewest(flags, givenUrl !== ""),
      release: () => runAllSteps(own.map((each) => () => each.close())),
    },
  );
}

async function recoverAlone(
  environment: ToolEnvironment,
  plan: RecoveryPlan,
  member: NamedByFlags,
): Promise<Recovered> {
  const checkEntry = entryCheck(plan.chosen.databasePath);
  const source = recoverySource(environment, plan);
  const { isKubernetes } = await restoreMember(withWarningsOnly(environment), member, { ...source, checkEntry });
  const reached = source.reached();
  const last = isKubernetes ? `${wrappedText(RESTART_CONTROLLERS)}\n` : "";
  return { revision: reached.revision, text: nextStepsText(plan, member, reached) + last };
}

function newMember(flags: FlagSet): NamedByFlags {
  const missing = ["data-dir", "name", "initial-advertise-peer-urls"].filter((name) => flags.text(name) === "");
  if (missing.length > 0)
    throw badArgs(`recover needs --${missing.join(", --")} for the new member`).withHint(
      "to keep the members' names and addresses, give only --member and its usual --data-dir.",
    );
  for (const name of ["initial-cluster", "initial-cluster-token"])
    if (flags.changed(name)) throw badArgs(`--${name} needs --member`);
  const [name, peerURLs] = [flags.text("name"), cleanUrlList(flags.text("initial-advertise-peer-urls"))];
  return {
    name,
    peerURLs,
    initialCluster: peerURLs.map((url) => `${name}=${url}`).join(","),
    // The token determines the cluster and member IDs. New IDs ensure that an old member that comes back is rejected.
    initialClusterToken: `recovered-${randomUUID()}`,
    dataDir: flags.text("data-dir"),
    walDir: flags.text("wal-dir"),
    revisionBump: requestedBump(flags),
  };
}

function badArgs(message: string): ToolError {
  return new ToolError(message, ExitCode.BadArgs);
}
