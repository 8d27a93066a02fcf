/**
 * The recovery procedures. Each is a function from the known facts to steps, and a fact that the caller lacks becomes a
 * placeholder in the command. The caller decides which procedure fits, and states its condition with `withLead()`.
 */
import { changing, type PrintedCommand, reading } from "../text/printed-command.ts";
import { shellCommand } from "../text/shell-quote.ts";
import type { Step } from "./problem.ts";

/** A member and its directories. Paths are absolute, so that a command works in any directory. */
export interface MemberPlace {
  readonly name: string;
  readonly dataDir?: string;
  /** Set only if the WAL is outside the data directory. */
  readonly walDir?: string | undefined;
  readonly peerUrls?: readonly string[];
}

/** A backup archive. `identity` is the path of its private key, if it is encrypted. */
export interface BackupPlace {
  readonly url: string;
  readonly identity?: string | undefined;
}

/** How an empty member finds its cluster. */
export interface JoinFacts {
  /** Client URLs of other voters. */
  readonly urls?: readonly string[];
  /** The --join-* flags with which it logs in. Undefined if it is unknown whether it needs any. */
  readonly credentials?: readonly string[];
  /** True if its flags already have --join. */
  readonly isSet?: boolean;
  /** True with --initial-cluster-state=auto, which needs no further flag. */
  readonly isAuto?: boolean;
  /** True if its settings may be in a configuration file, beside which flags are ignored. */
  readonly mayHaveFile?: boolean;
}

/** A file or directory to move, and the names that are taken in its parent directory. */
export interface Movable {
  readonly path: string;
  readonly siblings: readonly string[];
}

/** A stopped member's files. */
export interface MemberFiles {
  /** The folder `member`. The data directory itself is often a mount point, so it stays. */
  readonly member: Movable;
  /** A separate WAL directory and the names in it. It may be a mount point too, so only its segments move. */
  readonly wal?: { readonly path: string; readonly names: readonly string[] } | undefined;
}

/** Returns the command that renames a file or directory to PATH.LABEL, or to PATH.LABEL2 and so on if that is taken. */
export function moveAside({ path, siblings }: Movable, label: string): PrintedCommand {
  const nameAt = Math.max(path.lastIndexOf("/"), path.lastIndexOf("\\")) + 1;
  const target = path.slice(0, nameAt) + freeName(`${path.slice(nameAt)}.${label}`, siblings);
  return changing`mv ${path} ${target}`;
}

/** `mv` would overwrite a file that an earlier move has left, or move a directory into such a directory. */
function freeName(wanted: string, taken: readonly string[]): string {
  let name = wanted;
  for (let n = 2; taken.includes(name); n++) name = `${wanted}${n}`;
  return name;
}

/**
 * Moves a member's files aside, and starts it empty. The flags come first, because a supervisor may start the member as
 * soon as its directory is empty, and without them it may found a second cluster.
 */
function restartEmpty({ member, wal }: MemberFiles, label: string, flags: readonly string[], join: JoinFacts): Step[] {
  const commands = [moveAside(member, label)];
  const segments = wal?.names.filter((name) => name.endsWith(".wal")).map((name) => `${wal.path}/${name}`) ?? [];
  if (wal !== undefined && segments.length > 0) {
    const folder = `${wal.path}/${freeName(label, wal.names)}`;
    commands.unshift(changing`mkdir ${folder}`, changing`mv ${segments} ${folder}`);
  }
  const first = `First add \`${shellCommand(flags)}\` to its flags${fileNote(join)}${loginNote(join)}. Then move`;
  const text = `${flags.length === 0 ? "Move" : first} its files aside:`;
  return [{ text, command: commands[0]!, andThen: commands.slice(1) }, { text: "Start it again." }];
}

function joinFlag({ urls = [], isSet }: JoinFacts): string[] {
  return isSet === true ? [] : [`--join=${urls.join(",") || "CLIENT_URL_OF_ANOTHER_MEMBER"}`];
}

function fileNote({ mayHaveFile }: JoinFacts): string {
  return mayHaveFile === true ? " (in a configuration file, write `join: URL` and `join-replace: true`)" : "";
}

function loginNote({ credentials }: JoinFacts): string {
  if (credentials !== undefined) return "";
  return " (if users are enabled, also --join-cert and --join-key with root's certificate, or --join-user=root and --join-password-file)";
}

/**
 * Replaces a member by an empty one, which needs a quorum of the other voters. Pass `files` if they are known and still
 * in its directories.
 */
export function replaceMember(member: MemberPlace, join: JoinFacts, files?: MemberFiles): Step[] {
  const flags = join.isAuto === true ? [] : [...joinFlag(join), "--join-replace", ...(join.credentials ?? [])];
  if (files !== undefined) return restartEmpty(files, "damaged", flags, join);
  if (join.isAuto === true)
    return [
      {
        text:
          "Start it on an empty data directory: with --initial-cluster-state=auto it rejoins by itself. " +
          'If it does not, read its log, and see "One member is lost" in the runbook.',
      },
    ];
  return [
    {
      text: `Start etcd-ts in its place on an empty data directory, with its usual flags and these${fileNote(join)}${loginNote(join)}:`,
      command: changing`etcd ${identityFlags(member)} ${flags}`,
    },
  ];
}

/** Adds a member again that its cluster has removed. `hasIncarnation` is true if --join-incarnation can do that. */
export function readmit(files: MemberFiles, join: JoinFacts & { readonly hasIncarnation: boolean }): Step[] {
  if (join.hasIncarnation) return [{ text: "Delete its pod, or start it with another --join-incarnation." }];
  return restartEmpty(files, "removed", join.isAuto === true ? [] : joinFlag(join), join);
}

/** Returns the server flags that name a member. */
export function identityFlags({ name, peerUrls = [] }: MemberPlace): string[] {
  return [`--name=${name || "NAME"}`, `--initial-advertise-peer-urls=${peerUrls.join(",") || "PEER_URL"}`];
}

interface Rebuild {
  readonly member: MemberPlace;
  /** True if the member is known to be the only voter. */
  readonly isAlone?: boolean;
  readonly backup?: BackupPlace | undefined;
}

/**
 * Returns the etcdutl flags that rebuild a member in its own directories, and set the old data aside. Unless the member
 * is known to be the only voter, the new cluster keeps the member list from the data and needs a majority of those
 * members. So even if the operator runs the command of every member, at most one cluster results.
 */
function rebuildFlags({ member, isAlone }: Rebuild): string[] {
  const { name, dataDir = "DATA_DIR", walDir, peerUrls = [] } = member;
  const itself = peerUrls.map((url) => `${name}=${url}`).join(",");
  return [
    `--member=${name || "NAME"}`,
    `--data-dir=${dataDir}`,
    ...(walDir === undefined ? [] : [`--wal-dir=${walDir}`]),
    ...(isAlone === true && itself !== "" ? [`--initial-cluster=${itself}`] : []),
  ];
}

function keyFlag({ identity }: BackupPlace): string[] {
  return identity === undefined ? [] : [`--identity=${identity}`];
}

export interface Recovery extends Rebuild {
  /** True to keep only this member's data, because the members disagree. Otherwise the newest data counts. */
  readonly isChosen?: boolean;
  /** True if the files are known to be damaged. */
  readonly isDamaged?: boolean;
}

/** Rebuilds a cluster from the data directories that are left. The command prints a plan, which has the other steps. */
export function recoverCluster(facts: Recovery): Step[] {
  const { member, backup, isAlone = false, isChosen = false, isDamaged = false } = facts;
  const archive = backup === undefined ? [] : [`--backup-url=${backup.url}`, ...keyFlag(backup)];
  const stop = isAlone ? "Stop it" : "Stop all members, also those that wait";
  const source =
    isAlone || isChosen
      ? "on its machine print a plan for recovery from its own files"
      : "print a plan for recovery from the data that is left. Add copies of the other members' directories as further arguments";
  const salvage = isDamaged ? ". Add --salvage if it asks for that, which lists what is lost" : "";
  return [
    {
      text: `${stop}, and ${source}${salvage}:`,
      command: reading`etcdutl recover ${member.dataDir ?? "DATA_DIR"} ${rebuildFlags(facts)} ${archive}`,
    },
  ];
}

/**
 * Rebuilds a cluster in which most members have new peer URLs. `member update` needs a quorum, which the stored URLs
 * prevent. `member.peerUrls` are the new ones.
 */
export function recoverMovedCluster(member: MemberPlace): Step[] {
  const { dataDir, walDir } = member;
  const source = [dataDir ?? "DATA_DIR", ...(walDir === undefined ? [] : [`--source-wal-dir=${walDir}`])];
  const target = dataDir === undefined ? "NEW_DATA_DIR" : `${dataDir}.recovered`;
  return [
    {
      text: "Stop all members, and on one of them print a plan for recovery. Add the others' data directories where you can:",
      command: reading`etcdutl recover ${source} --data-dir=${target} ${identityFlags(member)}`,
    },
  ];
}

export interface Restore extends Rebuild {
  /** The snapshot file, if there is no archive. */
  readonly file?: string;
  /** Describes what is restored, if more is known than "the backup". */
  readonly state?: string;
}

/** Returns the command of {@link restoreBackup}. */
export function restoreCommand(facts: Restore): PrintedCommand {
  const { backup, file = "SNAPSHOT_FILE" } = facts;
  if (backup === undefined) return changing`etcdutl snapshot restore ${file} ${rebuildFlags(facts)}`;
  return changing`etcdutl backup restore ${backup.url} ${keyFlag(backup)} ${rebuildFlags(facts)}`;
}

/** Restores a cluster from its archive or a snapshot, which loses the later writes. */
export function restoreBackup(facts: Restore): Step[] {
  const { backup, isAlone = false, state = backup === undefined ? "a snapshot" : "the backup" } = facts;
  const text = isAlone
    ? `Stop it, and restore ${state}:`
    : `Stop all members, and restore ${state} on one of them, which prints the command for each other member (runbook: "Restoring a backup"):`;
  return [{ text, command: restoreCommand(facts) }];
}

/** Completes a restore that was run on other members only. */
export function finishRestore(): Step[] {
  return [
    {
      text: 'Stop each member that has other data or none, run the line that the restore has printed for it, and start it (runbook: "Restoring a backup").',
    },
  ];
}

/** For a directory that is empty, but should not be. `flag` is the setting that names it. */
export function checkVolume(flag: string): Step[] {
  return [{ text: `Check that the volume is mounted, and that ${flag} is right.` }];
}

/** Lets a member go on with data for which it has no evidence. The caller's lead says what the operator must know. */
export function vouch({ dataDir = "DATA_DIR" }: MemberPlace): Step[] {
  return [{ text: "Vouch for its data:", command: changing`etcdutl vouch ${dataDir}` }];
}
