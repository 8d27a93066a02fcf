/**
 * The layout of a data directory (etcd server/storage/datadir):
 *
 *   <data>/member/wal/*.wal        the WAL (or --wal-dir)
 *   <data>/member/snap/*.snap      Raft snapshots: membership only
 *   <data>/member/snap/db          the database
 *   <data>/member/snap/*.snap.db   databases received from a leader
 *   <data>/fixtures/               certificates of --auto-tls
 *   <data>/restore.unfinished      not in etcd: `etcdutl snapshot restore` has not finished
 *
 * The other files that only this server uses are listed in `markers.ts`.
 */
import { goQuote } from "../../base/go/go-quote.ts";
import { withClosing } from "../../base/io/closing.ts";
import { removeFilesNamed } from "../../base/io/discard.ts";
import { FileError, type FileSystem, isOutOfSpace } from "../../base/io/file-system.ts";
import { joinPath } from "../../base/io/join-path.ts";
import type { Logger } from "../../base/io/logger.ts";
import { parentOf } from "../../base/text/parent-path.ts";
import { BoltLockedError } from "./bolt/errors.ts";

/** The file that a restore keeps in the data directory until it has succeeded (`restore-staging.ts`). */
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

/** Returns the database's path in a data directory. Slashes are normalized as by Go's filepath.Join. */
export function databasePath(dataDir: string): string {
  return joinPath(dataDir, "member", "snap", "db");
}

/** Creates the data directory and its subdirectories, and checks that they are writable. Rejects with FileError. */
export async function prepareDataDir(
  fileSystem: FileSystem,
  dirs: DataDir,
  logger: Logger,
  haveWal = false,
): Promise<void> {
  // If there is no WAL yet, sync even existing directories: the first start may have been interrupted between creating
  // and syncing one. (The WAL directory may have been created by someone else.)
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
        error: `directory ${goQuote(path)} exist, but the permission is "d${modeText(permissions)}". The recommended permission is "-rwx------" to prevent possible unprivileged access to the data`,
        "next-step": `change its mode from 0${permissions.toString(8)} to 0700`,
      });
  }
  await makeDurableDirectory(fileSystem, parentOf(dirs.wal), !haveWal);
  // Check now that the WAL directory is writable. Otherwise the error would appear hours later, at segment rotation.
  if (haveWal) await touch(fileSystem, dirs.wal);
}

/** Rejects with BoltLockedError if a running member has locked the directory's database. */
export async function requireUnlocked({ fileSystem, dirs }: { fileSystem: FileSystem; dirs: DataDir }): Promise<void> {
  if ((await fileSystem.stat(dirs.db)) === undefined) return;
  const file = await fileSystem.open(dirs.db, "write");
  if (!(await withClosing(file, () => file.lock()))) throw new BoltLockedError(dirs.db);
}

/**
 * Removes the temporary files that a crash left while receiving a database or saving a snapshot. The caller must hold
 * the database lock, or else another process could still be using those files.
 */
export async function removeUnfinished(fileSystem: FileSystem, dirs: DataDir): Promise<void> {
  await removeFilesNamed(fileSystem, dirs.snap, (name) => name.startsWith("tmp") || name.endsWith(".snap.tmp"));
}

/**
 * Creates a directory and its missing parents so that they survive a power failure. Each is synced before the next is
 * created, so a kill can leave only the deepest one unsynced. With `always`, the deepest existing directory's entry is
 * synced too.
 */
export async function makeDurableDirectory(fileSystem: FileSystem, path: string, always = false): Promise<void> {
  const isMissing = (await fileSystem.stat(path)) === undefined;
  if (isMissing && parentOf(path) !== path) await makeDurableDirectory(fileSystem, parentOf(path), always);
  await fileSystem.makeDirectory(path);
  if (isMissing || always) await fileSystem.syncDirectory(parentOf(path));
}

/**
 * Checks that a directory is writable by creating an empty file. On a full XFS disk even that fails, but a full disk
 * must not prevent startup.
 */
async function touch(fileSystem: FileSystem, path: string): Promise<void> {
  const probe = `${path}/.touch`;
  try {
    await (await fileSystem.open(probe, "truncate")).close();
  } catch (error) {
    if (!isOutOfSpace(error)) throw error;
  }
  await fileSystem.remove(probe);
}

/** Formats permission bits as `ls -l` does. */
function modeText(permissions: number): string {
  return Array.from("rwxrwxrwx", (letter, at) => (permissions & (0o400 >> at) ? letter : "-")).join("");
}
