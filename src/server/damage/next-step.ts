/** What the operator of a member that damage has stopped can do, as commands for its last log line. */
import { type Location, surveyDataDir } from "../../backup/survey/survey.ts";
import { DamageError } from "../../base/errors/damage-error.ts";
import { changing, inlineCommand, type PrintedCommand } from "../../base/text/printed-command.ts";
import { LostEntriesError } from "../../core/raft/lost-entries-error.ts";
import { assess, DEFAULT_SETTINGS } from "../../core/start/findings.ts";
import { FileError, type FileSystem } from "../../io/file-system.ts";
import { isUnreadable } from "../../io/uncached.ts";
import { dataDir } from "../../storage/data-dir.ts";
import type { ServerConfig } from "../config.ts";
import { redactUrls } from "../options/secrets.ts";

type Settings = Pick<
  ServerConfig,
  "name" | "dataDir" | "walDir" | "advertisePeerUrls" | "autoBootstrap" | "join" | "backupUrl"
>;

/** The damage for which a member has ended or refused to start; undefined if it had another reason. */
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

/** The member's files may be unreadable, so it is not known whether it has peers: both cases are named. */
export async function nextStep(
  damage: DamageError,
  config: Settings,
  machine: Omit<Location, "dirs">,
): Promise<string> {
  const { fileSystem } = machine;
  const dirs = dataDir(config.dataDir, config.walDir);
  if (damage.part === "database" && (await hasWholeHistory({ ...machine, dirs })))
    return `the WAL holds the whole history: run ${await moveAside(fileSystem, dirs.db)} and start the member again, which restores the database`;
  const restore =
    damage.part === "wal" ? "" : `, or restore a backup with ${inlineCommand(rebuildCommand("restore", config))}`;
  return (
    `${await replacementStep(config, fileSystem)}. ` +
    `If this is the only member, recover what is intact with ${inlineCommand(rebuildCommand("recover", config))}${restore}. ` +
    "Then start the member again"
  );
}

/** The flags come first: a supervisor may start the member as soon as its directory is empty. */
async function replacementStep(config: Settings, fileSystem: FileSystem): Promise<string> {
  const { member, wal } = dataDir(config.dataDir, config.walDir);
  // Not the data directory itself, which is often a mount point.
  const moves = await Promise.all(
    (config.walDir === "" ? [member] : [member, wal]).map((path) => moveAside(fileSystem, path)),
  );
  const joinFlags = config.join?.length ? "--join-replace" : "--join=CLIENT_URL_OF_ANOTHER_MEMBER --join-replace";
  const flags = config.autoBootstrap === true ? "" : `first add \`${joinFlags}\` to this member's flags, then `;
  return `if the other members have a quorum, ${flags}run ${moves.join(" and ")}, and start it again`;
}

/** To a name of its own, or `mv` would move a directory into the one from an earlier time. */
async function moveAside(fileSystem: FileSystem, path: string): Promise<string> {
  let target = `${path}.damaged`;
  for (let n = 2; await exists(fileSystem, target); n++) target = `${path}.damaged${n}`;
  return inlineCommand(changing`mv ${path} ${target}`);
}

/** For a ForeignDatabaseError. */
export async function foreignDatabaseStep(config: Settings, fileSystem: FileSystem): Promise<string> {
  const restore = inlineCommand(rebuildCommand("restore", { ...config, backupUrl: "" }));
  const oldLog = config.walDir === "" ? "" : ", and a restored member cannot use its old --wal-dir";
  return (
    `copying a snapshot over the database does not restore it${oldLog}. Put this member's own database back, or, ` +
    `${await replacementStep(config, fileSystem)}. Only if this is the only member, or all others are stopped for good, ` +
    `run ${restore} and start the member again`
  );
}

/** For a member whose files are usable, and whose backup has more. */
export function recoveryStep(config: Settings): string {
  return `run ${inlineCommand(rebuildCommand("recover", config))}, and start the member again`;
}

/** For a cluster of this member alone. Its old data is set aside. */
function rebuildCommand(way: "recover" | "restore", config: Settings): PrintedCommand {
  const { root } = dataDir(config.dataDir, config.walDir);
  const target = [
    `--member=${config.name}`,
    `--data-dir=${root}`,
    ...(config.walDir === "" ? [] : [`--wal-dir=${config.walDir}`]),
    `--initial-cluster=${config.advertisePeerUrls.map(({ text }) => `${config.name}=${text}`).join(",")}`,
  ];
  const archive = config.backupUrl ? redactUrls(config.backupUrl) : undefined;
  if (way === "recover")
    return changing`etcdutl recover ${root} ${archive === undefined ? [] : [`--backup-url=${archive}`]} ${target}`;
  if (archive !== undefined) return changing`etcdutl backup restore ${archive} ${target}`;
  return changing`etcdutl snapshot restore SNAPSHOT_FILE ${target}`;
}

/** Without the database, nothing might show any more that the log is short. */
async function hasWholeHistory(location: Location): Promise<boolean> {
  const survey = await surveyDataDir(location, { isThorough: false }).catch(unlessFileError);
  return survey?.log.snapshot.index === 0 && assess(survey, DEFAULT_SETTINGS).log === "whole";
}

async function exists(fileSystem: FileSystem, path: string): Promise<boolean> {
  return (await fileSystem.stat(path).catch(unlessFileError)) !== undefined;
}

/** The disk may be failing, and the advice must still be given. */
function unlessFileError(error: unknown): undefined {
  if (!(error instanceof FileError)) throw error;
  return undefined;
}
