/** Runs `etcdutl recover`. The sources stay locked from the moment they are read until the new member is written. */

import { readArchiveSource } from "../../backup/recover/archive-source.ts";
import { requireClusterDown } from "../../backup/recover/live-members.ts";
import { checkNewMember, type NewMember, writeNewMember } from "../../backup/recover/new-member.ts";
import { planRecovery, type RecoveryPlan } from "../../backup/recover/recovery-plan.ts";
import { nextStepsText, planText } from "../../backup/recover/recovery-text.ts";
import { openStoppedMember, type StoppedMember } from "../../backup/recover/stopped-member.ts";
import { type CommandSurroundings, databasePath, ToolError } from "../../backup/tool-environment.ts";
import { ExitCode } from "../../base/errors/exit-code.ts";
import { cleanUrlList } from "../../base/text/url-list.ts";
import { withTemporaryDirectory } from "../../io/node/temporary-directory.ts";
import { entryCheck } from "../../server/entry-check.ts";
import { historyOf, withArchive } from "../backup/archive-flags.ts";
import { withHistoryCommands } from "../backup/history-commands.ts";
import type { Invocation } from "../cobra/command.ts";
import type { FlagSet } from "../cobra/flag-set.ts";

const REVISION_BUMP_MAX = 2 ** 50;

export async function runRecover(surroundings: CommandSurroundings, invocation: Invocation): Promise<void> {
  const { args, flags } = invocation;
  const { environment } = surroundings;
  const walDirs = flags.list("source-wal-dir");
  if (args.length === 0)
    throw badArgs("recover needs the data directory of a stopped member").withHint(
      "if none is left, use `etcdutl backup restore` or `etcdutl snapshot restore`.",
    );
  if (walDirs.length > 0 && walDirs.length !== args.length)
    throw badArgs("--source-wal-dir needs one entry for each data directory");
  const member = newMember(flags);
  await checkNewMember(environment, member, [...args, ...walDirs.filter((path) => path !== "")]);
  const directories: StoppedMember[] = [];
  try {
    for (const [at, path] of args.entries())
      directories.push(await openStoppedMember(environment, path, { walDir: walDirs[at] }));
    for (const path of args) environment.makeRoomForKeys?.(databasePath(path));
    const url = flags.text("backup-url");
    const follow = url === "" ? followPlan : followPlanWithArchive;
    await withHistoryCommands(invocation, { url }, () =>
      follow(surroundings, planRecovery(directories), member, flags),
    );
  } finally {
    await Promise.all(directories.map((directory) => directory.close()));
  }
}

async function followPlanWithArchive(
  surroundings: CommandSurroundings,
  plan: RecoveryPlan,
  member: NewMember,
  flags: FlagSet,
): Promise<void> {
  await withTemporaryDirectory(async (scratch) => {
    const options = { history: historyOf(flags), scratchPath: `${scratch}/db` };
    const source = await withArchive(flags.text("backup-url"), flags, (archive) =>
      readArchiveSource(surroundings.environment, archive, plan, options),
    );
    const revisionBump = member.revisionBump + source.revisionsAhead;
    await followPlan(surroundings, planRecovery(plan.directories, source), { ...member, revisionBump }, flags);
  });
}

async function followPlan(
  { environment, stdout }: CommandSurroundings,
  plan: RecoveryPlan,
  member: NewMember,
  flags: FlagSet,
): Promise<void> {
  await requireClusterDown(plan, flags.list("assume-down"));
  stdout(planText(plan, member));
  if (flags.changed("plan") && flags.text("plan") !== plan.id)
    throw new ToolError(`the sources have changed since that plan. The one above is --plan=${plan.id}`);
  if (!flags.bool("yes")) {
    stdout(`Nothing was written. To go ahead, repeat the command with: --yes --plan=${plan.id}\n`);
    return;
  }
  const checkEntry = entryCheck(plan.chosen.databasePath);
  const revision = await writeNewMember(environment, plan, { ...member, checkEntry });
  stdout(nextStepsText(plan, member, revision));
}

function newMember(flags: FlagSet): NewMember {
  const missing = ["data-dir", "name", "initial-advertise-peer-urls"].filter((name) => flags.text(name) === "");
  if (missing.length > 0) throw badArgs(`recover needs --${missing.join(", --")} for the new member`);
  const revisionBump = flags.number("bump-revision");
  if (revisionBump < 1 || revisionBump > REVISION_BUMP_MAX)
    throw badArgs(`--bump-revision must be between 1 and ${REVISION_BUMP_MAX}`);
  return {
    name: flags.text("name"),
    peerURLs: cleanUrlList(flags.text("initial-advertise-peer-urls")),
    dataDir: flags.text("data-dir"),
    walDir: flags.text("wal-dir"),
    revisionBump,
  };
}

function badArgs(message: string): ToolError {
  return new ToolError(message, ExitCode.BadArgs);
}
