/**
 * The layout of a data directory (etcd server/storage/datadir):
 *
 *   <data>/member/wal/*.wal        the log (or --wal-dir)
 *   <data>/member/snap/*.snap      raft snapshots: membership only
 *   <data>/member/snap/db          the database
 *   <data>/member/snap/*.snap.db   databases received from a leader
 *   <data>/fixtures/               certificates of --auto-tls
 *   <data>/restore.unfinished      ours: `etcdutl snapshot restore` has not come to its end
 *
 * Our other files are in `core/start/markers.ts`.
 */
import { goQuote } from "../base/go/go-quote.ts";
import { isWindows } from "../base/platform.ts";
import { parentOf } from "../base/text/parent-path.ts";
import { withClosing } from "../io/closing.ts";
import { removeFilesNamed } from "../io/discard.ts";
import { DISPLACED_SUFFIX, FileError, type FileSystem, isOutOfSpace } from "../io/file-system.ts";
import { joinPath } from "../io/join-path.ts";
import type { Logger } from "../io/logger.ts";
import { BoltLockedError } from "./bolt/errors.ts";

/**
 * The file that a restore keeps in the data directory until it has succeeded (`offline/snapshot/restore-staging.ts`).
 */
export const RESTORE_MARK = "restore.unfinished";

export interface DataDir {
  readonly root: string;
  readonly member: string;
  readonly wal: string;
  readonly snap: string;
  readonly db: string;
}

export function dataDir(root: string, walDir: string): DataDir {
  const member = `${root}/member`;
  return {
    root,
    member,
    wal: walDir === "" ? `${member}/wal` : walDir,
    snap: `${member}/snap`,
    db: `${member}/snap/db`,
  };
}

/** The folder's database, as etcd lays it out. Slashes as Go's filepath.Join cleans them. */
export function databasePath(dataDir: string): string {
  return joinPath(dataDir, "member", "snap", "db");
}

/** Makes the folders and proves that they can be written to. Rejects with FileError. */
export async function prepareDataDir(
  fileSystem: FileSystem,
  dirs: DataDir,
  logger: Logger,
  haveWal = false,
): Promise<void> {
  // The first start may have been cut short between making a folder and making it durable. (The folder of the log may
  // be somebody else's work.)
  for (const path of [dirs.root, dirs.member, dirs.snap]) {
    try {
      await makeDurableDirectory(fileSystem, path, !haveWal);
      await touch(fileSystem, path);
    } catch (error) {
      if (!(error instanceof FileError)) throw error;
      throw new FileError(`cannot access data directory: ${error.operation}`, error.path, error.code, error);
    }
    const { permissions = 0o700 } = (await fileSystem.stat(path)) ?? {};
    if (permissions !== 0o700)
      logger.warn("check file permission", {
        error: `directory ${goQuote(path)} has the permission 0${permissions.toString(8)}; 0700 keeps the data from others`,
      });
  }
  await makeDurableDirectory(fileSystem, parentOf(dirs.wal), !haveWal);
  // Else it would show at the end of the segment, hours later.
  if (haveWal) await touch(fileSystem, dirs.wal);
  if (isWindows()) await recoverDisplaced(fileSystem, dirs.db);
}

/** Rejects with BoltLockedError if a member runs in the directory. */
export async function requireUnlocked({ fileSystem, dirs }: { fileSystem: FileSystem; dirs: DataDir }): Promise<void> {
  if ((await fileSystem.stat(dirs.db)) === undefined) return;
  const file = await fileSystem.open(dirs.db, "write");
  if (!(await withClosing(file, () => file.lock({ flockOnly: true })))) throw new BoltLockedError(dirs.db);
}

/** Undoes a replacement of the database that a crash interrupted. */
async function recoverDisplaced(fileSystem: FileSystem, path: string): Promise<void> {
  const displaced = path + DISPLACED_SUFFIX;
  if ((await fileSystem.stat(path)) === undefined && (await fileSystem.stat(displaced)) !== undefined)
    await fileSystem.rename(displaced, path);
}

/**
 * Removes what a crash left of a database that was being received, or of a snapshot. Only the process that has locked
 * the present database may: for any other one those files may still be in use.
 */
export async function removeUnfinished(fileSystem: FileSystem, dirs: DataDir): Promise<void> {
  await removeFilesNamed(fileSystem, dirs.snap, (name) => name.startsWith("tmp") || name.endsWith(".snap.tmp"));
}

/**
 * Makes a folder whose name, and those of the parents that were missing, outlast a power failure. One at a time: a kill
 * leaves only the deepest one in doubt. `always`: that one is synced too, though it is there already.
 */
export async function makeDurableDirectory(fileSystem: FileSystem, path: string, always = false): Promise<void> {
  const isMissing = (await fileSystem.stat(path)) === undefined;
  if (isMissing && parentOf(path) !== path) await makeDurableDirectory(fileSystem, parentOf(path), always);
  await fileSystem.makeDirectory(path);
  if (isMissing || always) await fileSystem.syncDirectory(parentOf(path));
}

/** A full disk is no reason not to start, though on XFS it has no room for an empty file. */
async function touch(fileSystem: FileSystem, path: string): Promise<void> {
  const probe = `${path}/.touch`;
  try {
    await (await fileSystem.open(probe, "truncate")).close();
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
  }
  await fileSystem.remove(probe);
}
