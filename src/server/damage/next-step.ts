/** What the operator of a member that damage has stopped can do, as commands for its last log line. */
import { randomUUID } from "node:crypto";
import { DamageError, damageOf } from "../../base/errors/damage-error.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { LostEntriesError } from "../../core/raft/lost-entries-error.ts";
import { FileError, type FileSystem } from "../../io/file-system.ts";
import { dataDir } from "../../storage/data-dir.ts";
import { checkStoppedLog } from "../../storage/wal/wal-check.ts";
import type { ServerConfig } from "../config.ts";
import { redactUrls } from "../options/secrets.ts";

type Settings = Pick<
  ServerConfig,
  "name" | "dataDir" | "walDir" | "advertisePeerUrls" | "autoBootstrap" | "join" | "backupUrl"
>;

const quoted = (words: readonly string[]): string => `\`${shellCommand(words)}\``;

/** The damage for which a member has ended or refused to start; undefined if it had another reason. */
export function fatalDamage(error: unknown, config: Settings): DamageError | undefined {
  if (!(error instanceof LostEntriesError)) return damageOf(error);
  const path = dataDir(config.dataDir, config.walDir).wal;
  return new DamageError(error.message, { part: "wal", path, offset: -1, reason: "acknowledged entries are missing" });
}

/** The member's files may be unreadable, so it is not known whether it has peers: both cases are named. */
export async function nextStep(damage: DamageError, config: Settings, fileSystem: FileSystem): Promise<string> {
  const dirs = dataDir(config.dataDir, config.walDir);
  // A name of its own, or `mv` would move a directory into the one from an earlier time.
  const aside = async (path: string): Promise<string> => {
    let target = `${path}.damaged`;
    for (let n = 2; await exists(fileSystem, target); n++) target = `${path}.damaged${n}`;
    return quoted(["mv", path, target]);
  };
  if (damage.part === "database" && (await hasWholeHistory(fileSystem, dirs.wal)))
    return `the WAL holds the whole history: run ${await aside(dirs.db)} and start the member again, which restores the database`;
  // Not the data directory itself, which is often a mount point.
  const moves = [await aside(dirs.member), ...(config.walDir === "" ? [] : [await aside(dirs.wal)])].join(" and ");
  const joinFlags = config.join?.length ? "--join-replace" : "--join=CLIENT_URL_OF_ANOTHER_MEMBER --join-replace";
  const rejoin = config.autoBootstrap === true ? "start it again" : `start it with \`${joinFlags}\``;
  const restore =
    damage.part === "wal" ? "" : `, or restore a backup with ${quoted(rebuildCommand("restore", config))}`;
  return (
    `if the other members have a quorum, run ${moves}, and ${rejoin}. ` +
    `If this is the only member, recover what is intact with ${quoted(rebuildCommand("recover", config))}${restore}. ` +
    `Then ${startOnRebuilt(config)}`
  );
}

/** For a ForeignDatabaseError. */
export function foreignDatabaseStep(config: Settings): string {
  const restore = quoted(rebuildCommand("restore", { ...config, backupUrl: "" }));
  const oldLog = config.walDir === "" ? "" : ", and a restored member cannot use its old --wal-dir";
  return (
    `copying a snapshot over the database does not restore it${oldLog}. Put this member's own database back, ` +
    `or run ${restore} and ${startOnRebuilt(config)}`
  );
}

const renewed = (path: string): string => `${path.replace(/\/+$/, "")}.new`;

function startOnRebuilt({ walDir }: Settings): string {
  return `start the member on that directory${walDir === "" ? "" : `, with ${shellCommand([`--wal-dir=${renewed(walDir)}`])}`}`;
}

function rebuildCommand(way: "recover" | "restore", config: Settings): string[] {
  const { root } = dataDir(config.dataDir, config.walDir);
  const peerUrls = config.advertisePeerUrls.map(({ text }) => text);
  const target = [
    `--data-dir=${renewed(root)}`,
    ...(config.walDir === "" ? [] : [`--wal-dir=${renewed(config.walDir)}`]),
    `--name=${config.name}`,
    `--initial-advertise-peer-urls=${peerUrls.join(",")}`,
  ];
  const archive = config.backupUrl ? redactUrls(config.backupUrl) : undefined;
  if (way === "recover") {
    const walDir = config.walDir === "" ? [] : [`--source-wal-dir=${config.walDir}`];
    const backup = archive === undefined ? [] : [`--backup-url=${archive}`];
    return ["etcdutl", "recover", root, ...walDir, ...backup, ...target];
  }
  // With new IDs the old WAL is refused, and with a raised revision watchers reload. `backup restore` does both itself.
  const renewal = [
    `--initial-cluster-token=restored-${randomUUID()}`,
    "--bump-revision=1000000000",
    "--mark-compacted",
  ];
  const source =
    archive === undefined ? ["snapshot", "restore", "SNAPSHOT_FILE", ...renewal] : ["backup", "restore", archive];
  const cluster = peerUrls.map((url) => `${config.name}=${url}`).join(",");
  return ["etcdutl", ...source, ...target, `--initial-cluster=${cluster}`];
}

async function hasWholeHistory(fileSystem: FileSystem, walDirectory: string): Promise<boolean> {
  const log = await checkStoppedLog(fileSystem, walDirectory).catch(unlessFileError);
  return log?.ok === true && log.start.index === 0;
}

async function exists(fileSystem: FileSystem, path: string): Promise<boolean> {
  return (await fileSystem.stat(path).catch(unlessFileError)) !== undefined;
}

/** The disk may be failing, and the advice must still be given. */
function unlessFileError(error: unknown): undefined {
  if (!(error instanceof FileError)) throw error;
  return undefined;
}
