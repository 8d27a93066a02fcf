/** Builds the advice for the operator, with commands to run, that a member logs last when damage has stopped it. */
import { basename, dirname, resolve } from "node:path";
import { unreachable } from "../base/assert.ts";
import { DamageError } from "../base/errors/damage-error.ts";
import { FileError, type FileSystem } from "../base/io/file-system.ts";
import { isUnreadable } from "../base/io/uncached.ts";
import { changing, inlineCommand, type PrintedCommand } from "../base/text/printed-command.ts";
import { dataDir } from "../etcd/disk/data-dir.ts";
import { absoluteArchiveUrl } from "../etcd/member/config/archive-url.ts";
import type { ServerConfig } from "../etcd/member/config/config.ts";
import { redactUrls } from "../etcd/member/config/options/secrets.ts";
import { LostEntriesError } from "../etcd/raft/lost-entries-error.ts";
import { assess, knownVoters } from "../recovery/rules/findings.ts";
import { DEFAULT_MODE } from "../recovery/rules/mode.ts";
import { type Location, surveyDataDir } from "../recovery/survey/survey.ts";
import { memberPaths, moveCommand } from "./move-advice.ts";

type Settings = Pick<
  ServerConfig,
  | "name"
  | "dataDir"
  | "walDir"
  | "advertisePeerUrls"
  | "autoBootstrap"
  | "join"
  | "backupUrl"
  | "backupRecipients"
  | "backupIdentityFile"
>;

/**
 * Returns the damage that stopped the member or prevented its start. Returns undefined if `error` has another cause.
 */
export function fatalDamage(error: unknown, config: Settings): DamageError | undefined {
  const { wal, db } = dataDir(config.dataDir, config.walDir);
  if (error instanceof LostEntriesError)
    return new DamageError(error.message, {
      part: "wal",
      path: wal,
      offset: -1,
      reason: "acknowledged entries are missing",
    });
  if (error instanceof DamageError) return error;
  if (isUnreadable(error) && (error.path === db || error.path.endsWith(".wal"))) {
    const { path, message } = error;
    return new DamageError(message, { part: path === db ? "database" : "wal", path, offset: -1, reason: message });
  }
  return error instanceof Error ? fatalDamage(error.cause, config) : undefined;
}

/**
 * The damaged member's situation in its cluster, which determines the advice.
 * - `alone`: the member is the only voter.
 * - `clone`: the data directory was copied from a member that is still running.
 * - `quorum`, `no-quorum`: there are other voters, and they have, or lack, a quorum without this member.
 * - `several`: there are other voters, but they were not asked.
 * - `unknown`: neither files, flags nor peers show whether there are other voters.
 */
export type ClusterCase = "alone" | "clone" | "quorum" | "no-quorum" | "several" | "unknown";

/**
 * Returns the advice for `damage`. `asked` is the cluster case that the peers reported. Without it, the case is derived
 * from the files.
 */
export async function nextStep(
  damage: DamageError,
  config: Settings,
  machine: Omit<Location, "dirs">,
  asked?: ClusterCase,
): Promise<string> {
  const { fileSystem } = machine;
  const dirs = dataDir(config.dataDir, config.walDir);
  const survey = await surveyDataDir({ ...machine, dirs }, { isThorough: false }).catch(unlessFileError);
  const found = survey && assess(survey, DEFAULT_MODE);
  // Suggest rebuilding the database from the WAL only if the WAL is complete. The database may be the only evidence
  // that the WAL has lost entries.
  if (damage.part === "database" && survey?.log.snapshot.index === 0 && found?.log === "whole")
    return `the WAL holds the whole history: run ${await damagedMove(fileSystem, resolve(dirs.db))} and start the member again, which restores the database`;
  const voters = survey === undefined ? "unknown" : knownVoters(survey, found!);
  const clusterCase = asked ?? (voters === "one" ? "alone" : voters);
  const command = (method: RebuildMethod): string => inlineCommand(rebuildCommand(method, config, clusterCase));
  const restore = damage.part === "wal" ? "" : `, or restore a backup with ${command("restore")}`;
  // A readable WAL that lacks entries keeps only this member from voting. Another member may well have them.
  if (clusterCase === "no-quorum" && found?.log === "short" && found.database === "intact")
    return (
      "the other members have no quorum now. Start them, and then this member again. If one cannot return, and the running " +
      `members have the newest data that is left, run ${vouchCommand(config)} first. If its disk is still there, ` +
      `stop all members instead, run ${command("recover")} with copies of their directories as further arguments, and follow what that prints`
    );
  const others = clusterCase === "alone" ? "" : " (add copies of the other members' directories as further arguments)";
  return await stepFor(
    clusterCase,
    `recover what is intact with ${command("recover")}${others}${restore}`,
    config,
    fileSystem,
  );
}

/** Returns the advice for a cluster case. `rebuild` describes how to recover the data without the other members. */
async function stepFor(
  clusterCase: ClusterCase,
  rebuild: string,
  config: Settings,
  fileSystem: FileSystem,
): Promise<string> {
  const withoutQuorum = `stop all members, ${rebuild}, and follow what that prints`;
  switch (clusterCase) {
    case "alone":
      return `this is the only voter: ${rebuild}. Then start the member again`;
    case "clone":
      return (
        "this directory is a copy of a member that still runs, and the copy is unusable. Leave that cluster as it is: " +
        "take a snapshot of it with `etcdctl snapshot save`, and restore that here"
      );
    case "quorum":
      return `the other members have a quorum: ${await replacementStep(config, fileSystem)}`;
    case "several":
      return "start the member again: it asks the other members, and prints the step that fits";
    case "no-quorum":
      return `the other members have no quorum now. Start them, and then this member again. If they cannot get one, ${withoutQuorum}`;
    case "unknown":
      return `no other member responds. If there are any, start them, and then this member again. Otherwise ${withoutQuorum}`;
    default:
      return unreachable(clusterCase);
  }
}

/**
 * Describes how to replace the member. The flags must be changed first, because a supervisor may start the member as
 * soon as its directory is empty.
 */
async function replacementStep(config: Settings, fileSystem: FileSystem): Promise<string> {
  const moves = await Promise.all(memberPaths(config).map((path) => damagedMove(fileSystem, path)));
  const joinFlags = config.join.length > 0 ? "--join-replace" : "--join=CLIENT_URL_OF_ANOTHER_MEMBER --join-replace";
  const flags = config.autoBootstrap ? "" : `first add \`${joinFlags}\` to this member's flags, then `;
  return `${flags}run ${moves.join(" and ")}, and start it again`;
}

async function damagedMove(fileSystem: FileSystem, path: string): Promise<string> {
  const names = (await fileSystem.list(dirname(path)).catch(unlessFileError)) ?? [];
  return moveCommand(path, "damaged", (target) => names.includes(basename(target)));
}

/** Returns the advice for a ForeignDatabaseError. */
export async function foreignDatabaseStep(
  config: Settings,
  fileSystem: FileSystem,
  clusterCase: ClusterCase,
): Promise<string> {
  const restore = inlineCommand(rebuildCommand("restore", { ...config, backupUrl: "" }, clusterCase));
  const oldLog = config.walDir === "" ? "" : ", and a restored member cannot use its old --wal-dir";
  return (
    `copying a snapshot over the database does not restore it${oldLog}. Put this member's own database back. ` +
    `Failing that, ${await stepFor(clusterCase, `run ${restore}`, config, fileSystem)}`
  );
}

/**
 * Returns the advice for a member that runs alone, but is older than its backup. `archivedIndex` is the backup's last
 * index, or Infinity if the backup has a different Raft log.
 */
export function recoveryStep(config: Settings, archivedIndex: number): string {
  const command = rebuildCommand(Number.isFinite(archivedIndex) ? "recover" : "restore", config, "alone");
  return `run ${inlineCommand(command)}, and start the member again`;
}

export function choiceCommand({ backupUrl }: Settings, history: string): string {
  return inlineCommand(
    changing`etcdutl backup choose ${redactUrls(absoluteArchiveUrl(backupUrl))} --history=${history}`,
  );
}

export function vouchCommand(config: Pick<Settings, "dataDir">): string {
  return inlineCommand(changing`etcdutl vouch ${resolve(config.dataDir)}`);
}

/** Returns the advice for a member that has usable files, but no evidence on which it could vote. */
export function vouchStep(config: Settings): string {
  return (
    "start the other members. If one cannot return, and this member's data was only moved, or the running members have " +
    `the newest data that is left, run ${vouchCommand(config)}`
  );
}

/** Returns the advice for a member that knows of entries which no running member may have. */
export function noQuorumStep(config: Settings, archivedIndex: number): string {
  const rebuild = Number.isFinite(archivedIndex)
    ? `run ${inlineCommand(rebuildCommand("recover", config, "no-quorum"))} (add copies of the other members' directories as further arguments)`
    : `run ${inlineCommand(rebuildCommand("restore", config, "no-quorum"))}`;
  return `start the other members. If one is lost for good, or all run and elect no leader, stop all members, ${rebuild}, and follow what that prints`;
}

type RebuildMethod = "recover" | "restore";

/**
 * Returns the `etcdutl` command that rebuilds the data directory and sets the old data aside. Unless the member is
 * known to be the only voter, the new cluster keeps the member list from the data and needs a majority of those
 * members. So even if the operator runs the command of every member, at most one cluster results.
 */
function rebuildCommand(method: RebuildMethod, config: Settings, clusterCase: ClusterCase): PrintedCommand {
  const itself = config.advertisePeerUrls.map(({ text }) => `${config.name}=${text}`).join(",");
  const root = resolve(dataDir(config.dataDir, config.walDir).root);
  const target = [
    `--member=${config.name}`,
    `--data-dir=${root}`,
    ...(config.walDir === "" ? [] : [`--wal-dir=${resolve(config.walDir)}`]),
    ...(clusterCase === "alone" ? [`--initial-cluster=${itself}`] : []),
  ];
  const archive = config.backupUrl ? redactUrls(absoluteArchiveUrl(config.backupUrl)) : undefined;
  const keyFile = config.backupIdentityFile ? resolve(config.backupIdentityFile) : "BACKUP_KEY_FILE";
  const key = config.backupIdentityFile || config.backupRecipients.length > 0 ? [`--identity=${keyFile}`] : [];
  if (method === "recover")
    return changing`etcdutl recover ${root} ${archive === undefined ? [] : [`--backup-url=${archive}`, ...key]} ${target}`;
  if (archive !== undefined) return changing`etcdutl backup restore ${archive} ${key} ${target}`;
  return changing`etcdutl snapshot restore SNAPSHOT_FILE ${target}`;
}

/** Ignores a file error. The disk may be failing, and the advice must still be printed. */
function unlessFileError(error: unknown): undefined {
  if (!(error instanceof FileError)) throw error;
  return undefined;
}
