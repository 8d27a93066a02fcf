/**
 * The files of a database repair. The damaged database stays in place until its replacement is complete and verified.
 *
 *   <data>/member/repair.db     the staged replacement, while it is being built
 *   <data>/set-aside/db-N       damaged databases; the newest two are kept
 */

import { withClosing } from "../../base/io/closing.ts";
import { IncrementalSync } from "../../base/io/incremental-sync.ts";
import { humanBytes } from "../../base/text/human-bytes.ts";
import { type DataDir, makeDurableDirectory } from "../../etcd/disk/data-dir.ts";
import type { MemberEnvironment } from "../../etcd/member/member-environment.ts";
import { unclaimMissingFolder } from "../../recovery/markers/member-record.ts";
import { asideNumbers, asidePath } from "../../recovery/markers/set-aside.ts";
import { RepairRefusal } from "./repair-environment.ts";

type Location = Pick<MemberEnvironment, "fileSystem" | "clock" | "logger" | "dirs">;

const COPY_PREFIX = "db-";
const COPIES_MAX = 2;
/** Disk space to leave free for the WAL's next segment. */
const RESERVE_BYTES = 64 << 20;
const WRITE_BYTES = 1 << 20;
const SYNC_BYTES = 32 << 20;

export function stagedPath(dirs: DataDir): string {
  return `${dirs.member}/repair.db`;
}

export async function writeStaged(
  { fileSystem, dirs }: Location,
  chunks: AsyncIterable<Uint8Array> | Iterable<Uint8Array>,
): Promise<void> {
  const file = await fileSystem.open(stagedPath(dirs), "truncate");
  await withClosing(file, async () => {
    const syncs = new IncrementalSync(() => file.datasync(), SYNC_BYTES);
    await withClosing(syncs, async () => {
      // Batch the writes: a socket delivers a few kilobytes at a time, and each write costs a round trip to the thread
      // pool.
      let [at, parts, bytes] = [0, [] as Uint8Array[], 0];
      const flush = async (): Promise<void> => {
        await file.writev(parts, at);
        await syncs.wrote(bytes);
        [at, parts, bytes] = [at + bytes, [], 0];
      };
      for await (const chunk of chunks) {
        parts.push(new Uint8Array(chunk));
        bytes += chunk.length;
        if (bytes >= WRITE_BYTES) await flush();
      }
      if (bytes > 0) await flush();
    });
  });
}

/**
 * Deletes the damaged databases of earlier repairs if a replacement of this size needs their space. Rejects with
 * RepairRefusal if there is still too little space.
 */
export async function ensureFreeSpace(location: Location, bytes: number): Promise<void> {
  const { fileSystem, dirs } = location;
  const fits = async (): Promise<boolean> =>
    ((await fileSystem.availableBytes?.(dirs.member)) ?? Number.POSITIVE_INFINITY) >= bytes + RESERVE_BYTES;
  for (const number of await asideNumbers(fileSystem, dirs.root, COPY_PREFIX))
    if (!(await fits())) await removeCopy(location, number);
  if (!(await fits())) throw new RepairRefusal(`it needs ${humanBytes(bytes + RESERVE_BYTES)} of free disk space`);
}

/**
 * Sets the damaged database aside and moves the staged one into its place. Resolves to the damaged database's new path.
 * A crash between the two steps leaves no database, which the next start repairs. `damagedPath` is the current path of
 * the damaged file (see `DatabaseFacts`).
 */
export async function installStaged(location: Location, damagedPath: string): Promise<string | undefined> {
  const { fileSystem, dirs } = location;
  const file = await fileSystem.open(stagedPath(dirs), "write");
  await withClosing(file, () => file.datasync());
  if (damagedPath !== dirs.db) await fileSystem.rename(damagedPath, dirs.db);
  const aside = await setDatabaseAside(location);
  if ((await fileSystem.stat(dirs.snap)) === undefined) await unclaimMissingFolder(location);
  await makeDurableDirectory(fileSystem, dirs.snap);
  await fileSystem.rename(stagedPath(dirs), dirs.db);
  await fileSystem.syncDirectory(dirs.snap);
  await fileSystem.syncDirectory(dirs.member);
  return aside;
}

/** Moves the database to `set-aside/db-N`. Resolves to the new path, or to undefined if there is no database. */
export async function setDatabaseAside(location: Location): Promise<string | undefined> {
  const { fileSystem, dirs } = location;
  if ((await fileSystem.stat(dirs.db)) === undefined) return undefined;
  const numbers = await asideNumbers(fileSystem, dirs.root, COPY_PREFIX);
  const path = copyPath(dirs, (numbers.at(-1) ?? 0) + 1);
  await makeDurableDirectory(fileSystem, asidePath(dirs.root));
  await fileSystem.rename(dirs.db, path);
  await fileSystem.syncDirectory(asidePath(dirs.root));
  await fileSystem.syncDirectory(dirs.snap);
  for (const number of numbers.slice(0, 1 - COPIES_MAX)) await removeCopy(location, number);
  return path;
}

function copyPath(dirs: DataDir, number: number): string {
  return asidePath(dirs.root, `${COPY_PREFIX}${number}`);
}

async function removeCopy({ fileSystem, dirs, logger }: Location, number: number): Promise<void> {
  const path = copyPath(dirs, number);
  await fileSystem.remove(path);
  logger.warn("deleted a database that an earlier repair had set aside", { path });
}
