/**
 * Reads and sets aside the old data that a restore finds in the member's directories. The
 * data is moved (`recovery/markers/set-aside.ts`), never deleted. A member that rejoins its cluster also sets its data
 * aside, and keeps only a limited number of those folders. Folders with the prefix `restore-` are exempt from that
 * limit.
 *
 *   <data>/member        ->  <data>/set-aside/restore-N/member     a data directory that etcdutl can read
 *   <wal-dir>/*.wal      ->  <wal-dir>/set-aside/restore-N/
 *
 * While files move, the marker `restore.unfinished` holds the folder's name. So no member starts on half of the files,
 * and the next attempt completes the move.
 */

import { dirname, resolve, sep } from "node:path";
import { utf8 } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { goQuote } from "../../../base/go/go-quote.ts";
import { betweenRestarts } from "../../../base/io/between-restarts.ts";
import { runAllSteps, withClosing } from "../../../base/io/closing.ts";
import type { File, FileSystem } from "../../../base/io/file-system.ts";
import { joinPath } from "../../../base/io/join-path.ts";
import type { EntryVisitor } from "../../../etcd/disk/bolt/bolt-open.ts";
import { BoltUnsupportedError } from "../../../etcd/disk/bolt/errors.ts";
import { OfflineBolt } from "../../../etcd/disk/bolt/offline.ts";
import { databasePath, dataDir as layoutOf, RESTORE_MARK } from "../../../etcd/disk/data-dir.ts";
import { storageFailure, type ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import type { LogPosition } from "../../../etcd/state/apply/log-outline.ts";
import { RESTORE_TERM } from "../../../etcd/state/apply/log-outline.ts";
import { changesIn } from "../../../etcd/state/membership/logged-roles.ts";
import type { Member } from "../../../etcd/state/membership/member.ts";
import { Bucket } from "../../../etcd/state/mvcc/backend.ts";
import { readCompactionMarks } from "../../../etcd/state/mvcc/compaction-marks.ts";
import { StoredRevisions } from "../../../etcd/state/mvcc/stored-revisions.ts";
import { readMarker } from "../../markers/marker-file.ts";
import { moveAside } from "../../markers/set-aside.ts";
import { LogRuns } from "../../offline/salvage/log-runs.ts";
import { SegmentFiles } from "../../offline/salvage/stored-entries.ts";
import { FORMER_ROOT_FILES } from "../../rules/former-markers.ts";
import { RESTORE_FOLDER, SET_ASIDE_FOLDER } from "../../rules/markers.ts";
import { lastUnshippedWrite } from "../../rules/unshipped-writes.ts";
import { surveyDatabase } from "../../survey/database-survey.ts";
import { ownerOf, surveyLog } from "../../survey/log-survey.ts";

export interface MemberDirs {
  readonly dataDir: string;
  /** The --wal-dir. Empty means `<dataDir>/member/wal`. */
  readonly walDir: string;
}

export interface OldData {
  /** The member and cluster IDs in the WAL's metadata. */
  readonly owner: { readonly memberId: bigint; readonly clusterId: bigint } | undefined;
  readonly members: readonly Member[];
  readonly removedIds: ReadonlySet<bigint>;
  /** The database's revision, which may lag behind the WAL. Undefined if the database is unreadable. */
  readonly revision: number | undefined;
  /** True if a member has run on this data and seen an election. False for freshly restored files. */
  readonly hasRun: boolean;
  /** True if the database is intact, and shows that by itself. */
  readonly hasDatabaseRun: boolean;
  /** The IDs of the WAL's owner, and of the members that its entries add or remove. */
  readonly loggedIds: readonly bigint[];
  /**
   * The index of the last entry after the restored index that may be a write. Meaningful only if the old data and the
   * source share a Raft log.
   */
  readonly laterWriteIndex: number | undefined;
}

export type Evidence = Omit<OldData, "laterWriteIndex" | "hasDatabaseRun" | "loggedIds">;

/** True if a database lists one of these IDs as a member, or as a removed one. */
export function knowsAnyOf(database: Pick<Evidence, "members" | "removedIds">, ids: readonly bigint[]): boolean {
  return ids.some((id) => database.removedIds.has(id) || database.members.some((member) => member.id === id));
}

/** True if the old data is from the source's cluster. `clusterId` is hexadecimal, and undefined for a snapshot. */
export function isOfCluster(
  old: Evidence,
  { clusterId, members }: { readonly clusterId: string | undefined; readonly members: readonly Member[] },
): boolean {
  if (old.owner !== undefined && clusterId !== undefined) return old.owner.clusterId.toString(16) === clusterId;
  return members.some(({ id }) => id === old.owner?.memberId || old.members.some((each) => each.id === id));
}

/**
 * The entries of the data directory to move. Left in place, the two marker files, which record a rejoin and the first
 * start, would make the restored member start as if it were the old one.
 */
const MOVED = [...FORMER_ROOT_FILES, "member"];
/** Matches the `set-aside` folders of both restores (`restore-N`) and rejoins (`N`). */
const ANY_FOLDER = /^(restore-)?[1-9]\d{0,8}$/;

export function logDir({ dataDir, walDir }: MemberDirs): string {
  return walDir === "" ? joinPath(dataDir, "member", "wal") : walDir;
}

async function namesIn(fileSystem: FileSystem, directory: string): Promise<string[]> {
  return (await fileSystem.stat(directory))?.isDirectory ? await fileSystem.list(directory) : [];
}

async function segmentsIn(fileSystem: FileSystem, directory: string): Promise<string[]> {
  return (await namesIn(fileSystem, directory)).filter((name) => name.endsWith(".wal")).sort();
}

/** Locks the old data while `use` runs, so that no member can start on it. Throws ToolError if a member is running. */
export async function withOldDataLocked<T>(
  { fileSystem, clock }: Pick<ToolEnvironment, "fileSystem" | "clock">,
  dirs: MemberDirs,
  use: () => Promise<T>,
): Promise<T> {
  const segments = (await segmentsIn(fileSystem, logDir(dirs))).slice(-1).map((name) => joinPath(logDir(dirs), name));
  const files: File[] = [];
  return await withClosing({ close: () => runAllSteps(files.map((file) => () => file.close())) }, async () => {
    for (const path of [databasePath(dirs.dataDir), ...segments]) {
      if ((await fileSystem.stat(path)) === undefined) continue;
      files.push(await fileSystem.open(path, "read"));
      if (!(await betweenRestarts(clock, () => files.at(-1)!.lock({ shared: true }), Boolean)))
        throw new ToolError(`a member still runs here: ${goQuote(path)} is locked`).withHint(
          "stop all members first, and keep them from restarting.",
        );
    }
    return await use();
  });
}

/**
 * Reads the old data. Resolves to undefined if there is none. Damage is not an error: the affected fields are left
 * empty.
 */
export async function readOldData(
  environment: ToolEnvironment,
  dirs: MemberDirs,
  restored: LogPosition,
): Promise<OldData | undefined> {
  const { fileSystem } = environment;
  const path = databasePath(dirs.dataDir);
  const hasLog = (await segmentsIn(fileSystem, logDir(dirs))).length > 0;
  if (!hasLog && (await fileSystem.stat(path)) === undefined) return undefined;
  const database = await orUnreadable(surveyDatabase(environment, path, { isThorough: false }));
  const files = new SegmentFiles(fileSystem);
  return await withClosing(files, async () => {
    const log = await orUnreadable(LogRuns.read(files, logDir(dirs), { fromIndex: restored.index }));
    const entries = log?.runs.flatMap((run) => run.entries) ?? [];
    const owner = log?.metadata && ownerOf(log.metadata);
    // Later entries of an earlier term are a deposed leader's, and were never committed.
    const current = entries.filter(({ term }) => term >= restored.term);
    return {
      owner,
      loggedIds: [...(owner === undefined ? [] : [owner.memberId]), ...changesIn(entries).map(({ nodeId }) => nodeId)],
      hasDatabaseRun: database?.state === "intact" && database.term > RESTORE_TERM,
      members: database?.members ?? [],
      removedIds: database?.removedIds ?? new Set<bigint>(),
      revision: database?.state === "intact" ? await orUnreadable(revisionOf(environment, path)) : undefined,
      hasRun: Math.max(database?.term ?? 0, entries.at(-1)?.term ?? 0) > RESTORE_TERM,
      laterWriteIndex: lastUnshippedWrite({ appliedIndex: database?.index ?? 0, entries: current }, restored.index),
    };
  });
}

/**
 * Reads the copies in `set-aside`, those of the latest restores first. Computing a revision scans all keys, so it is
 * done only for the latest copy of each cluster that has run.
 */
export async function readCopies(environment: ToolEnvironment, dirs: MemberDirs): Promise<Evidence[]> {
  const { fileSystem } = environment;
  const names = (await orUnreadable(namesIn(fileSystem, joinPath(dirs.dataDir, SET_ASIDE_FOLDER)))) ?? [];
  const folders = names.filter((name) => ANY_FOLDER.test(name));
  const copies: Evidence[] = [];
  for (const folder of folders.sort((a, b) => b.length - a.length || (a < b ? 1 : -1))) {
    const place = await orUnreadable(asideDirs(fileSystem, dirs, folder));
    if (place === undefined) continue;
    const copy = await readOutline(environment, place);
    const id = copy.owner?.clusterId;
    const isCovered = id !== undefined && copies.some((each) => each.revision && each.owner?.clusterId === id);
    const isWalked = copy.isIntact && copy.hasRun && !isCovered;
    const revision = isWalked ? await orUnreadable(revisionOf(environment, databasePath(place.dataDir))) : undefined;
    copies.push({ ...copy, revision });
  }
  return copies;
}

/**
 * Reads the old data that an operator has moved out of the way, or that a restore into a new folder leaves in place:
 * the data directory that contains `dataDir`, and those beside it. Only one whose own member has one of `peerURLs`
 * counts.
 */
export async function readMovedData(
  environment: ToolEnvironment,
  dataDir: string,
  peerURLs: readonly string[],
): Promise<Pick<Evidence, "revision">[]> {
  const { fileSystem } = environment;
  const parent = dirname(resolve(dataDir));
  const names = (await orUnreadable(namesIn(fileSystem, parent))) ?? [];
  const found: Pick<Evidence, "revision">[] = [];
  for (const root of [parent, ...names.map((name) => joinPath(parent, name))]) {
    const path = databasePath(root);
    if (root === resolve(dataDir) || (await orUnreadable(fileSystem.stat(path))) === undefined) continue;
    const database = await orUnreadable(surveyDatabase(environment, path, { isThorough: false }));
    const own = database?.members.filter((member) => member.peerURLs.some((url) => peerURLs.includes(url))) ?? [];
    if (own.length === 0) continue;
    const { owner, hasRun, isIntact } = await readOutline(environment, { dataDir: root, walDir: "" });
    // With a --wal-dir, only the WAL mark names the owner. Without both, the data may be a peer's on the same machine.
    const mark = await orUnreadable(readMarker({ fileSystem, dirs: { root } }, "walMark"));
    const ownerId = owner?.memberId ?? mark?.value?.memberId;
    const isOwn = ownerId === undefined ? database!.members.length === 1 : own.some(({ id }) => id === ownerId);
    if (hasRun && isIntact && isOwn) found.push({ revision: await orUnreadable(revisionOf(environment, path)) });
  }
  return found;
}

/** Reads a data directory's IDs and members cheaply: it scans no keys, and does not try to salvage a damaged WAL. */
async function readOutline(
  environment: ToolEnvironment,
  place: MemberDirs,
): Promise<Omit<Evidence, "revision"> & { readonly isIntact: boolean }> {
  const dirs = layoutOf(place.dataDir, place.walDir);
  const database = await orUnreadable(surveyDatabase(environment, dirs.db, { isThorough: false }));
  const log = await orUnreadable(surveyLog({ ...environment, dirs }, { isThorough: false, expected: undefined }));
  return {
    owner: log?.owner,
    members: database?.members ?? [],
    removedIds: database?.removedIds ?? new Set<bigint>(),
    hasRun: Math.max(database?.term ?? 0, log?.read?.contents.hardState?.term ?? 0) > RESTORE_TERM,
    isIntact: database?.state === "intact",
  };
}

function orUnreadable<T>(reading: Promise<T>): Promise<T | undefined> {
  return reading.catch((error: unknown) =>
    storageFailure(error) !== undefined || error instanceof BoltUnsupportedError ? undefined : Promise.reject(error),
  );
}

export async function revisionOf({ fileSystem, clock }: ToolEnvironment, path: string): Promise<number> {
  const revisions = new StoredRevisions();
  const visit: EntryVisitor = (bucket, entry) => void (bucket === Bucket.Key && revisions.add(entry));
  const bolt = await OfflineBolt.open({ fileSystem, clock, path, lock: false, visit });
  return await withClosing(bolt, async () => {
    const { scheduled = 0, finished = 0 } = readCompactionMarks(bolt.reader);
    return Math.max(revisions.main, scheduled, finished);
  });
}

/** Returns the name of the folder into which an interrupted restore was moving the old data, if any. */
async function markedFolder(fileSystem: FileSystem, dataDir: string): Promise<string | undefined> {
  const path = joinPath(dataDir, RESTORE_MARK);
  if ((await fileSystem.stat(path)) === undefined) return undefined;
  const file = await fileSystem.open(path, "read");
  const bytes = new Uint8Array(32);
  const name = new TextDecoder().decode(bytes.subarray(0, await withClosing(file, () => file.read(bytes, 0))));
  return RESTORE_FOLDER.test(name) ? name : undefined;
}

export interface InterruptedMove {
  readonly folder: string;
  readonly aside: MemberDirs;
  /** How much of the old data has been moved. `part` means only the segments of a --wal-dir. */
  readonly moved: "none" | "part" | "all";
}

/**
 * Detects an interrupted move without changing any file. Undefined if there is none, or if etcd, which ignores
 * `restore.unfinished`, has run here since the move.
 */
export async function interruptedMove(
  environment: ToolEnvironment,
  dirs: MemberDirs,
): Promise<InterruptedMove | undefined> {
  const { fileSystem } = environment;
  const folder = await markedFolder(fileSystem, dirs.dataDir);
  if (folder === undefined) return undefined;
  const aside = await asideDirs(fileSystem, dirs, folder);
  if ((await fileSystem.stat(joinPath(aside.dataDir, "member"))) !== undefined)
    return (await readOutline(environment, dirs)).hasRun ? undefined : { folder, aside, moved: "all" };
  return { folder, aside, moved: (await segmentsIn(fileSystem, logDir(aside))).length > 0 ? "part" : "none" };
}

/**
 * Completes the move of an interrupted restore, and resolves to the old data's new directories. Undefined if no move
 * was interrupted.
 */
export async function finishMove(environment: ToolEnvironment, dirs: MemberDirs): Promise<MemberDirs | undefined> {
  const found = await interruptedMove(environment, dirs);
  if (found === undefined) return undefined;
  return found.moved === "all" ? found.aside : await move(environment.fileSystem, dirs, found.folder);
}

/**
 * Moves the old data aside. Resolves to its new directories, or to undefined if there is no old data. `mark` is the
 * locked file `restore.unfinished`.
 */
export async function setOldDataAside(
  environment: ToolEnvironment,
  dirs: MemberDirs,
  mark: File,
): Promise<MemberDirs | undefined> {
  const { fileSystem } = environment;
  const earlier = await finishMove(environment, dirs);
  const found = (await namesIn(fileSystem, dirs.dataDir)).filter((name) => MOVED.includes(name));
  if (found.length + (await segmentsIn(fileSystem, logDir(dirs))).length === 0) return earlier;
  const taken = await Promise.all(
    [dirs.dataDir, logDir(dirs)].map((root) => namesIn(fileSystem, joinPath(root, SET_ASIDE_FOLDER))),
  );
  const folder = `restore-${1 + Math.max(0, ...taken.flat().map((name) => Number(RESTORE_FOLDER.exec(name)?.[1] ?? 0)))}`;
  // After an interrupted restore, the files to move are that restore's leftovers. The marker must then keep naming the
  // folder with the real old data.
  if (earlier === undefined) {
    await mark.writev([utf8(folder)], 0);
    await mark.datasync();
  }
  const moved = await move(fileSystem, dirs, folder);
  return earlier ?? moved;
}

/**
 * Moves the WAL segments, the marker files in {@link MOVED}, and finally `member`. So `member` in the target folder
 * proves that the move is complete.
 */
async function move(fileSystem: FileSystem, dirs: MemberDirs, folder: string): Promise<MemberDirs> {
  const moveAll = (root: string, names: readonly string[]): Promise<void> =>
    moveAside(fileSystem, { root, folder, names: () => names, join: joinPath });
  const { dataDir, walDir } = dirs;
  const segments = walDir === "" || isInMember(dirs, walDir) ? [] : await segmentsIn(fileSystem, walDir);
  if (segments.length > 0) await moveAll(walDir, segments);
  await fileSystem.makeDirectory(joinPath(dataDir, "member"));
  const present = await namesIn(fileSystem, dataDir);
  await moveAll(
    dataDir,
    MOVED.filter((name) => present.includes(name)),
  );
  return await asideDirs(fileSystem, dirs, folder);
}

async function asideDirs(fileSystem: FileSystem, dirs: MemberDirs, folder: string): Promise<MemberDirs> {
  const [dataDir, walDir] = [dirs.dataDir, dirs.walDir].map((root) => joinPath(root, SET_ASIDE_FOLDER, folder));
  const hasLog = dirs.walDir !== "" && (await fileSystem.stat(walDir!)) !== undefined;
  return { dataDir: dataDir!, walDir: hasLog ? walDir! : "" };
}

/** True if the path is inside `<dataDir>/member`, and therefore moves with it. */
export function isInMember({ dataDir }: MemberDirs, path: string): boolean {
  return `${resolve(path)}${sep}`.startsWith(`${resolve(dataDir, "member")}${sep}`);
}
