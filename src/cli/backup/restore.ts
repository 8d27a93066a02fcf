/** `etcdutl backup restore`: restores an archive to a data directory, a snapshot file or stdout. */

import { randomUUID } from "node:crypto";
import { join, resolve } from "node:path";
import { isatty } from "node:tty";
import { ToolError } from "../../base/errors/tool-error.ts";
import { withTemporaryDirectory } from "../../base/io/node/temporary-directory.ts";
import { changing } from "../../base/text/printed-command.ts";
import { OTHER_FORMS_NOTE } from "../../base/text/settings-form.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { terminalText } from "../../base/text/terminal-text.ts";
import type { CommandContext, ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import { absoluteArchiveUrl } from "../../etcd/member/config/archive-url.ts";
import type { Archive } from "../../recovery/backup/archive/archive.ts";
import { sha256 } from "../../recovery/backup/archive/envelope.ts";
import { momentText, parseMoment, pointText } from "../../recovery/backup/moment.ts";
import { archiveBump, backupSource } from "../../recovery/backup/restore/backup-source.ts";
import { bumpForFile } from "../../recovery/backup/restore/new-revision.ts";
import { isLocalArchive, newestFlags } from "../../recovery/backup/restore/newest-state.ts";
import {
  oneStepLines,
  otherCommands,
  revisionSentence,
  type SourceText,
} from "../../recovery/backup/restore/one-step-text.ts";
import { planPrintedCommand, withCopyHint } from "../../recovery/backup/restore/own-archive.ts";
import { restoreMember, withWarningsOnly } from "../../recovery/backup/restore/restore-member.ts";
import { listAndPlan, type RestorePlan, type RestoreTarget } from "../../recovery/backup/restore/restore-plan.ts";
import { type Reached, writeSnapshot } from "../../recovery/backup/restore/snapshot-at.ts";
import {
  DEFAULT_PEER_URL,
  RESTART_CONTROLLERS,
  warnOfDefaultPeerUrl,
} from "../../recovery/offline/snapshot/restore-advice.ts";
import { requireVacant } from "../../recovery/offline/snapshot/restore-staging.ts";
import type { Invocation } from "../cobra/command.ts";
import type { FlagSet } from "../cobra/flag-set.ts";
import { ExitCode } from "../cobra/program.ts";
import { expectsNewest, isOneStep, requestedBump, usualBackup } from "../etcdutl/member-flags.ts";
import { etcdOptions, identityFlags, newestCheck, oneStepOptions } from "../etcdutl/one-step-options.ts";
import { copyToStdout, TERMINAL_OUTPUT_ERROR } from "../print/binary-output.ts";
import { givenNumber, historyOf, requireAtMostOne, withArchive } from "./archive-flags.ts";
import { resultFormat, withProgress } from "./backup-output.ts";
import { repeatedCommand, withHistoryCommands } from "./history-commands.ts";

const REPEATED_RESTORE_ADVICE =
  "If this state was restored and started before, restore all members again with a new --initial-cluster-token. " +
  "Otherwise the cluster accepts a member of that attempt, which holds different data.";

/** The flags that describe a new data directory. A snapshot file has no place for them. */
const DIRECTORY_FLAGS = [
  "data-dir",
  "wal-dir",
  "name",
  "initial-cluster",
  "initial-cluster-token",
  "initial-advertise-peer-urls",
];

interface Request {
  readonly environment: ToolEnvironment;
  readonly archive: Archive;
  readonly url: string;
  readonly invocation: Invocation;
  /** Flag values that replace the user's when the command is printed for repeating, such as the absolute --to-time. */
  readonly fixed: Readonly<Record<string, string>>;
  readonly flags: FlagSet;
  readonly target: RestoreTarget;
  readonly onProgress: (text: string) => void;
}

interface Outcome extends Reached {
  readonly path: string;
  readonly revisionBump: number;
  readonly newRevision: number;
  readonly nextSteps: readonly string[];
  /** Set with --member: the lines that replace the usual report, and extra fields for the JSON output. */
  readonly oneStep?: { readonly lines: readonly string[]; readonly fields: object };
}

export async function restore({ environment, stdout, stderr }: CommandContext, invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const url = absoluteArchiveUrl(args[0]!);
  const format = resultFormat(flags);
  requireAtMostOne(flags, ["to-time", "to-revision", "to-index"]);
  for (const name of DIRECTORY_FLAGS) requireAtMostOne(flags, ["output", name]);
  const target = {
    history: historyOf(flags),
    timeMs: flags.changed("to-time") ? parseMoment(flags.text("to-time"), environment.clock.wallNow()) : undefined,
    revision: givenNumber(flags, "to-revision"),
    index: givenNumber(flags, "to-index"),
  };
  const isPiped = flags.text("output") === "-";
  if (isPiped && isatty(1)) throw new ToolError(TERMINAL_OUTPUT_ERROR, ExitCode.BadArgs);
  const write = isOneStep(flags) ? toMember : isPiped ? toStdout : flags.changed("output") ? toFile : toDataDir;
  const fixed = target.timeMs === undefined ? {} : { "to-time": momentText(target.timeMs) };
  const { nextSteps, oneStep, ...outcome } = await withHistoryCommands(invocation, { url, fixed }, () =>
    withArchive(url, flags, (archive) =>
      withProgress(environment.clock, (onProgress) =>
        write({ environment, archive, url, invocation, fixed, flags, target, onProgress }),
      ),
    ).catch((error: unknown) => Promise.reject(flags.changed("expect-state") ? withCopyHint(error) : error)),
  );
  for (const warning of outcome.warnings) stderr(`Warning: ${terminalText(warning)}\n`);
  for (const history of outcome.otherHistories ?? []) {
    const words = repeatedCommand(invocation, { ...fixed, ...alternativePaths(flags, outcome.path, history), history });
    stderr(`To restore the data of history ${history} instead, run:\n  ${shellCommand(changing`${words}`)}\n`);
  }
  const lines = [`Restored ${pointText(outcome)} to ${outcome.path}`, revisionSentence(outcome), ...nextSteps];
  const report = isPiped ? stderr : stdout;
  report(format({ ...outcome, time: momentText(outcome.timeMs), ...oneStep?.fields }, oneStep?.lines ?? lines));
}

/**
 * Returns other output paths, as flag values, for the suggested command that restores another backup history. They keep
 * that restore from colliding with this one's output. None are needed for stdout, or with --member, which moves the old
 * data aside.
 */
function alternativePaths(flags: FlagSet, written: string, history: string): Record<string, string> {
  if (isOneStep(flags) || flags.text("output") === "-") return {};
  const beside = (path: string): string => `${resolve(path)}.${history}`;
  if (flags.changed("output")) return { output: beside(written) };
  const walDir = flags.text("wal-dir");
  return { "data-dir": beside(written), ...(walDir !== "" && { "wal-dir": beside(walDir) }) };
}

/**
 * Writes the restored snapshot to stdout. Replaying the backup needs random access, so the snapshot is built in $TMPDIR
 * first.
 */
function toStdout(request: Request): Promise<Outcome> {
  return withTemporaryDirectory(async (directory) => {
    const outcome = await toFile(request, join(directory, "snapshot.db"));
    await copyToStdout(outcome.path);
    return { ...outcome, path: "stdout" };
  });
}

async function toFile(
  { environment, archive, flags, target, onProgress }: Request,
  path: string = flags.text("output"),
): Promise<Outcome> {
  if (path === "") throw new ToolError("--output needs a file name", ExitCode.BadArgs);
  if ((await environment.fileSystem.stat(path)) !== undefined) throw new ToolError(`${path} already exists`);
  const plan = await listAndPlan(archive, target, onProgress);
  const revisionBump = requestedBump(flags) ?? bumpForFile({ latest: plan.point.revision, seen: plan.highestRevision });
  const reached = await writeSnapshot(environment, archive, plan, path, { revisionBump, onProgress });
  return { ...reached, path, revisionBump, newRevision: reached.revision + revisionBump, nextSteps: [] };
}

async function toMember(request: Request): Promise<Outcome> {
  const { environment, archive, url, flags, target, onProgress } = request;
  const plan = await (flags.changed("expect-state") ? planPrintedCommand : listAndPlan)(archive, target, onProgress);
  const read = { url, history: target.history ?? plan.history.id };
  // A printed command may run on a machine that has its own archive at this URL.
  const archives = [...(flags.changed("expect-state") && isLocalArchive(url) ? [read] : []), ...usualBackup(flags)];
  const hasTarget = Object.values(target).some((value) => value !== undefined);
  const newest = expectsNewest(flags, !hasTarget)
    ? newestCheck(flags, { ownBackup: "optional", archives, readUrl: url })
    : undefined;
  const options = { ...oneStepOptions(request.invocation, request.fixed), newest };
  const backup = backupSource(environment, archive, plan, { onProgress });
  const restored = await restoreMember(withWarningsOnly(environment), options, backup);
  const { revisionBump, newRevision } = restored;
  const reached = backup.reached();
  const same = [
    ...identityFlags(flags.list("identity")),
    `--history=${reached.history}`,
    target.revision === undefined ? `--to-index=${reached.index}` : `--to-revision=${target.revision}`,
    ...(newest === undefined ? [] : newestFlags({ url, history: reached.history })),
  ];
  const source: SourceText = {
    state: pointText(reached),
    leftBehind: laterWrites(plan, reached),
    keyFiles: flags.list("identity"),
    command: (member) => changing`etcdutl backup restore ${url} ${member} ${same}`,
  };
  const fields = {
    state: restored.state,
    leasedKeys: restored.leases.keys,
    setAside: restored.aside?.dataDir,
    otherMembers: otherCommands(restored, options, source).map(shellCommand),
  };
  const oneStep = { lines: oneStepLines(restored, options, source), fields };
  return { ...reached, path: options.dataDir, revisionBump, newRevision, nextSteps: [], oneStep };
}

function laterWrites({ history: { id, end }, origin }: RestorePlan, { revision, index }: Reached): string[] {
  const own =
    end.revision > revision
      ? `Revisions ${revision + 1} to ${end.revision}, which the archive has.`
      : `Log entries ${index + 1} to ${end.index} of the archive, which change no key but may change leases or users.`;
  const others = origin.sightings.filter(({ history, isDiscarded }) => history !== id && isDiscarded);
  return [
    ...(end.index > index ? [own] : []),
    ...others.map((other) => `The writes of the backup ${other.history}, which ends at ${pointText(other.end)}.`),
    `Any writes after ${momentText(end.timeMs)} that never reached the archive. Only the members' old data can tell.`,
  ];
}

async function toDataDir({ environment, archive, flags, target, onProgress }: Request): Promise<Outcome> {
  const options = etcdOptions(flags);
  const { name, dataDir, walDir } = options;
  // Check this before choosing a backup history. If the choice is ambiguous, the error prints commands, and those must
  // not fail on an occupied directory.
  await requireVacant(environment.fileSystem, dataDir);
  const plan = await listAndPlan(archive, target, onProgress);
  const hasPeers = options.initialCluster.split(",").some((member) => !member.startsWith(`${name}=`));
  const hasToken = flags.changed("initial-cluster-token");
  const stop = plan.untilRevision === undefined ? `index ${plan.point.index}` : `revision ${plan.untilRevision}`;
  // The token covers the restored state, so members that restore different states reject each other. A single member
  // gets a random one unless the user gave one, and so also rejects the members of an earlier restore of that state.
  const token = hasPeers || hasToken ? options.initialClusterToken : randomUUID();
  const initialClusterToken = sha256(
    `${token} ${plan.history.id} ${stop} ${options.revisionBump ?? archiveBump(plan)}`,
  );
  const source = backupSource(environment, archive, plan, { onProgress });
  const { revisionBump, newRevision, isKubernetes } = await restoreMember(
    withWarningsOnly(environment),
    {
      ...options,
      initialClusterToken,
      revisionBump: options.revisionBump ?? (hasPeers ? archiveBump(plan) : undefined),
    },
    source,
  );
  const reached = source.reached();
  if (!flags.changed("initial-advertise-peer-urls")) warnOfDefaultPeerUrl(environment.logger, [DEFAULT_PEER_URL]);
  const start = [
    `--name=${name}`,
    `--data-dir=${resolve(dataDir)}`,
    ...(walDir === "" ? [] : [`--wal-dir=${resolve(walDir)}`]),
  ];
  const nextSteps = [`Start etcd with ${shellCommand(start)}`, OTHER_FORMS_NOTE];
  if (hasPeers) {
    const end = target.revision === undefined ? `--to-index=${reached.index}` : `--to-revision=${target.revision}`;
    const same = [`--history=${reached.history}`, end, `--bump-revision=${revisionBump}`];
    if (hasToken) same.push(`--initial-cluster-token=${flags.text("initial-cluster-token")}`);
    nextSteps.unshift(
      `Restore the other members with ${shellCommand(same)}`,
      ...(hasToken ? [] : [REPEATED_RESTORE_ADVICE]),
    );
  }
  if (isKubernetes) nextSteps.push(RESTART_CONTROLLERS);
  return { ...reached, path: dataDir, revisionBump, newRevision, nextSteps };
}
