/** Tells a directory that has lost both its WAL and its database from one whose first start was cut short. */
import type { FileSystem } from "../../io/file-system.ts";
import type { DataDir } from "../../storage/data-dir.ts";
import { readSmallFile } from "../../storage/small-file.ts";
import { damagedAtStart } from "../damage/start-damage.ts";

/** The path of a file that is written only once a WAL exists; undefined if there is none. */
export async function traceOfEarlierRun(fileSystem: FileSystem, dirs: DataDir): Promise<string | undefined> {
  const exists = async (path: string): Promise<boolean> => (await fileSystem.stat(path)) !== undefined;
  const names = (await exists(dirs.snap)) ? await fileSystem.list(dirs.snap) : [];
  const snapshot = names.find((name) => name.endsWith(".snap"));
  if (snapshot !== undefined) return `${dirs.snap}/${snapshot}`;
  const [origin, mark] = [`${dirs.member}/backup-origin`, `${dirs.member}/wal-mark`];
  if (await exists(origin)) return origin;
  const marked = await readSmallFile(fileSystem, mark);
  // Deleting all of etcd's own files resets a member, and a mark without an entry does not prevent that.
  return marked === undefined || (marked.endsWith(" 0") && !(await exists(dirs.db))) ? undefined : mark;
}

/** DIVERGES: etcd would begin an empty cluster, whose clients take all their keys for deleted. */
export function dataLost(dirs: DataDir, trace: string): Error {
  return damagedAtStart(
    `the data is lost: ${dirs.wal} has no segment file and ${dirs.db} has no data, but ${trace} shows that this member has run. ` +
      `To begin an empty cluster, remove ${dirs.member}`,
    { part: "database", path: dirs.db },
  );
}
