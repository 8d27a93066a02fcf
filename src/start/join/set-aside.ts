/**
 * Sets a stopped member's data aside, so that its next start finds an empty directory. Nothing is deleted.
 *
 *   <data>/member/*      ->  <data>/set-aside/N/member/    set-aside/N is a data directory that etcdutl can read
 *   <wal-dir>/*.wal      ->  <wal-dir>/set-aside/N/        only with --wal-dir, which may be another file system
 *
 * The member's record (`markers.ts`) stays in its place, and the data gets a copy of it. The record names the move and
 * its cause before the move begins. So a start after a crash completes the move, and then does what the cause requires.
 */
import { basename, resolve } from "node:path";
import type { FileSystem } from "../../base/io/file-system.ts";
import { changing } from "../../base/text/printed-command.ts";
import { shellCommand } from "../../base/text/shell-quote.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import { type DataDir, makeDurableDirectory, requireUnlocked } from "../../etcd/disk/data-dir.ts";
import type { Member } from "../../etcd/state/membership/member.ts";
import { type MarkerLocation, readRecord, rewriteRecord, updateRecord } from "../../recovery/markers/member-record.ts";
import { asideNumbers, asidePath, moveAside } from "../../recovery/markers/set-aside.ts";
import { type AsideRecord, type MemberRecord, RECORD_PATH, type RejoinRecord } from "../../recovery/rules/markers.ts";

/** The maximum number of data directories that a member sets aside by itself, so that a fault cannot fill the disk. */
const COPIES_MAX = 3;

/** The member that the data directory belongs to. */
export interface FormerIdentity {
  readonly clusterId: bigint;
  readonly memberId: bigint;
  /** The cluster's members according to the data directory. May be empty. */
  readonly members: readonly Member[];
}

/** A member that returns to its cluster under a new ID. `peerUrls` are those of the other members. */
export interface Rejoiner extends Omit<FormerIdentity, "members"> {
  readonly peerUrls: readonly string[];
}

interface Location {
  readonly fileSystem: FileSystem;
  readonly dirs: DataDir;
  readonly config: { readonly dataDir: string; readonly walDir: string };
}

/**
 * Moves the data into a new folder in `set-aside`, and resolves to its path. Rejects with BootstrapError if there are
 * too many such folders, or with a storage error.
 */
export async function setDataAside(
  location: Location,
  cause: AsideRecord["cause"],
  rejoiner?: Rejoiner,
): Promise<string> {
  const aside = { folder: await nextFolder(location, cause), cause, isMoving: true };
  await requireUnlocked(location);
  await makeDurableDirectory(location.fileSystem, location.dirs.member);
  await rewriteRecord(location, (record) => ({ ...record, aside, rejoin: rejoiner && rejoinAfter(record, rejoiner) }));
  return await finishSettingAside(location, aside);
}

/** Adds what the member has learned of its cluster to its rejoin record. A record of another cluster is replaced. */
export async function recordRejoin(
  location: MarkerLocation & { readonly dirs: DataDir },
  { clusterId, peerUrls, formerId }: Omit<Rejoiner, "memberId"> & { readonly formerId?: bigint },
): Promise<void> {
  await makeDurableDirectory(location.fileSystem, location.dirs.member);
  await rewriteRecord(location, (record) => {
    const before = rejoinOf(record, clusterId);
    const formerIds = [...new Set([...before.formerIds, ...(formerId === undefined ? [] : [formerId])])];
    return { ...record, rejoin: { ...before, peerUrls, formerIds } };
  });
}

/** Performs the move that `aside` describes, and resolves to the path of its folder. Safe to repeat after a crash. */
export async function finishSettingAside(location: Location, aside: AsideRecord): Promise<string> {
  const { fileSystem, config, dirs } = location;
  const root = asidePath(config.dataDir, aside.folder);
  const target = `${root}/member`;
  for (const path of [dirs.member, target]) await makeDurableDirectory(fileSystem, path, true);
  // The first write also takes in the marker files of an earlier release, which would otherwise move with the data.
  await updateRecord(location, { aside });
  const { values } = await readRecord(location);
  const own = { ...values, aside: undefined, rejoin: undefined, bootstrap: undefined };
  await rewriteRecord({ fileSystem, dirs: { root } }, (moved) => ({ ...own, ...moved }));
  // `snap` comes before `wal`, since etcd would found a new cluster on a database without a WAL.
  for (const name of (await fileSystem.list(dirs.member)).sort())
    if (!name.startsWith(basename(RECORD_PATH))) await fileSystem.rename(`${dirs.member}/${name}`, `${target}/${name}`);
  // The target is synced first, so that a power failure cannot leave an entry in neither directory.
  for (const path of [target, dirs.member]) await fileSystem.syncDirectory(path);
  // A --wal-dir inside member/ has already moved.
  if (config.walDir !== "" && (await fileSystem.stat(config.walDir)) !== undefined) {
    const names = async (): Promise<string[]> =>
      (await fileSystem.list(config.walDir)).filter((name) => name.endsWith(".wal"));
    await moveAside(fileSystem, { root: config.walDir, folder: aside.folder, names });
  }
  await rewriteRecord(location, ({ rejoin }) => ({ rejoin, aside: { ...aside, isMoving: false } }));
  return root;
}

function rejoinOf({ rejoin }: MemberRecord, clusterId: bigint): RejoinRecord {
  return rejoin?.clusterId === clusterId ? rejoin : { clusterId, peerUrls: [], formerIds: [], unalarmedIds: [] };
}

function rejoinAfter(record: MemberRecord, { clusterId, memberId, peerUrls }: Rejoiner): RejoinRecord {
  const { formerIds, unalarmedIds } = rejoinOf(record, clusterId);
  return {
    clusterId,
    peerUrls,
    formerIds: [...formerIds, memberId],
    unalarmedIds: record.quotaAlarm === memberId ? unalarmedIds : [...unalarmedIds, memberId],
  };
}

/** An operator orders each reset of a standby, so those folders have their own names and no limit. */
async function nextFolder({ fileSystem, config }: Location, cause: AsideRecord["cause"]): Promise<string> {
  const roots = config.walDir === "" ? [config.dataDir] : [config.dataDir, config.walDir];
  const prefix = cause === "reset" ? "reset-" : "";
  const taken = new Set<number>();
  for (const root of roots) for (const number of await asideNumbers(fileSystem, root, prefix)) taken.add(number);
  if (cause === "reset" || taken.size < COPIES_MAX) return `${prefix}${Math.max(0, ...taken) + 1}`;
  const oldest = roots.map((root) => resolve(asidePath(root, Math.min(...taken))));
  throw new BootstrapError(
    `cannot ${cause === "restore" ? "restore" : "rejoin"}: this member has set its data aside ${taken.size} times. ` +
      `Find the cause, then delete the oldest copy and start again: ${shellCommand(changing`rm -rf ${oldest}`)}`,
  );
}
