/**
 * Puts the result of a starting member's own restore into its data directory. A restore needs empty directories, but
 * the member's record must stay in place, so the restore writes to staging directories in `set-aside`.
 *
 * The database is moved first, and the WAL last. So a database without a WAL, beside the record of an agreed restore,
 * shows that the move was interrupted. The next start then discards the files, and restores again.
 */
import { removeFilesNamed } from "../../base/io/discard.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { type DataDir, makeDurableDirectory, RESTORE_MARK } from "../../etcd/disk/data-dir.ts";
import { readRecord, updateRecord } from "../../recovery/markers/member-record.ts";

interface Location {
  readonly fileSystem: FileSystem;
  readonly dirs: DataDir;
}

export async function installRestored(location: Location, staged: DataDir): Promise<void> {
  const { fileSystem, dirs } = location;
  const move = async (part: "snap" | "wal", matches: (name: string) => boolean): Promise<void> => {
    await makeDurableDirectory(fileSystem, dirs[part], true);
    for (const name of (await fileSystem.list(staged[part])).filter(matches))
      await fileSystem.rename(`${staged[part]}/${name}`, `${dirs[part]}/${name}`);
    await fileSystem.syncDirectory(dirs[part]);
  };
  await move("snap", (name) => name === "db");
  await move("snap", (name) => name.endsWith(".snap"));
  const { values } = await readRecord({ fileSystem, dirs: staged });
  await updateRecord(location, { origin: values.origin });
  await move("wal", (name) => name.endsWith(".wal"));
}

/** Removes the files of an interrupted restore, and last those that show the interruption. */
export async function discardRestored(location: Location): Promise<void> {
  const { fileSystem, dirs } = location;
  const remove = async (folder: string, matches: (name: string) => boolean): Promise<void> => {
    if ((await fileSystem.stat(folder)) === undefined) return;
    await removeFilesNamed(fileSystem, folder, matches);
    await fileSystem.syncDirectory(folder);
  };
  await makeDurableDirectory(fileSystem, dirs.member);
  await updateRecord(location, { origin: undefined });
  await remove(dirs.wal, (name) => /\.(wal|tmp)$/.test(name));
  await remove(dirs.snap, (name) => name !== "db");
  await remove(dirs.snap, () => true);
  // etcd-ts up to 0.5.0 restored in place.
  await remove(dirs.root, (name) => name === "restore.db" || name === RESTORE_MARK);
}
