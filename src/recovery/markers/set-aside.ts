/**
 * The `set-aside` folder, which keeps the files that a repair or a restore has replaced. The data directory has one. A
 * --wal-dir has its own, because it may be on another file system.
 *
 *   set-aside/N/           the data of a member that has rejoined its cluster (start/join/set-aside.ts)
 *   set-aside/restore-N/   the data that `restore --member` has replaced (recovery/backup/restore/old-data.ts)
 *   set-aside/db-N         a damaged database (start/repair/database-files.ts)
 *
 * A move of several files is not atomic. The caller chooses the files and their order, records the move before it
 * starts, and repeats it after a crash.
 */

import type { FileSystem } from "../../base/io/file-system.ts";
import { makeDurableDirectory } from "../../etcd/disk/data-dir.ts";
import { SET_ASIDE_FOLDER } from "../rules/markers.ts";

export interface AsideMove {
  /** The directory whose entries are moved: the data directory or the --wal-dir. */
  readonly root: string;
  /** The name of the target folder in `<root>/set-aside`. */
  readonly folder: string;
  /** Returns the names of the entries to move, in order. Called once the target folder is durable. */
  readonly names: () => readonly string[] | Promise<readonly string[]>;
  /** Joins paths, which also appear in error messages. By default, `root` is kept as the user wrote it. */
  readonly join?: (...parts: string[]) => string;
}

function concatenate(...parts: (string | number)[]): string {
  return parts.join("/");
}

/** Returns the path of `<root>/set-aside`, or of an entry in it. */
export function asidePath(root: string, ...names: (string | number)[]): string {
  return concatenate(root, SET_ASIDE_FOLDER, ...names);
}

/** Lists the numbers N of the entries `<root>/set-aside/<prefix>N`, in ascending order. */
export async function asideNumbers(fileSystem: FileSystem, root: string, prefix = ""): Promise<number[]> {
  if ((await fileSystem.stat(asidePath(root))) === undefined) return [];
  return (await fileSystem.list(asidePath(root)))
    .filter((name) => name.startsWith(prefix) && /^[1-9]\d{0,8}$/.test(name.slice(prefix.length)))
    .map((name) => Number(name.slice(prefix.length)))
    .sort((a, b) => a - b);
}

/** Durably moves entries of a directory into a folder in its `set-aside`. */
export async function moveAside(
  fileSystem: FileSystem,
  { root, folder, names, join = concatenate }: AsideMove,
): Promise<void> {
  const target = join(root, SET_ASIDE_FOLDER, folder);
  // An interrupted attempt may have created the folder without syncing its parent, so the parent is always synced.
  await makeDurableDirectory(fileSystem, target, true);
  for (const name of await names()) await fileSystem.rename(join(root, name), join(target, name));
  // The target is synced first, so that a power failure cannot leave an entry in neither directory.
  await fileSystem.syncDirectory(target);
  await fileSystem.syncDirectory(root);
}
