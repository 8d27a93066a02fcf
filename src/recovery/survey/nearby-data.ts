/**
 * Looks for etcd's data next to a directory that has none. It shows that --data-dir is one level too high or too low,
 * or that the data was moved away and not put back. A member that never had a key or a user is nothing to lose, and
 * does not count.
 */
import { basename, dirname, resolve } from "node:path";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { ignoreFileError } from "../../base/io/discard.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { joinPath } from "../../base/io/join-path.ts";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import { entryBatches } from "../../etcd/disk/wal/outlined-entries.ts";
import { type Entry, EntryType } from "../../etcd/raft/types.ts";
import { RaftRequestReader, RequestField } from "../../etcd/state/apply/raft-request.ts";
import { V2Keys } from "../../etcd/state/membership/v2-keys.ts";
import { Bucket } from "../../etcd/state/mvcc/backend.ts";
import { SET_ASIDE_FOLDER } from "../rules/markers.ts";
import { DamagedDatabase, isWhole, readerOf } from "./damaged-database.ts";
import { surveyLog } from "./log-survey.ts";

/** How many levels below a directory to search for a data directory, as from /var/lib to /var/lib/etcd/default. */
const DEPTH_MAX = 2;
/** A larger database has held data, and is not worth reading. */
const UNUSED_BYTES_MAX = 32 << 20;
const WRITES: readonly number[] = [RequestField.Put, RequestField.Txn, RequestField.AuthUserAdd];

/** Returns the path of a folder near `root` that holds a member's `snap/db`, other than `root/member`. */
export async function nearbyData(fileSystem: FileSystem, root: string): Promise<string | undefined> {
  const parent = dirname(resolve(root));
  const children = (await namesIn(fileSystem, root)).filter((name) => name !== "member");
  const folders = [root, ...children.map((name) => joinPath(root, name)), joinPath(parent, "member")];
  for (const folder of ["snap", "wal"].includes(basename(root)) ? [...folders, parent] : folders)
    if (await holdsData(fileSystem, folder)) return folder;
  const inner = await dataDirBelow(fileSystem, root);
  return inner && joinPath(inner, "member");
}

export function isMemberFolder(fileSystem: FileSystem, folder: string): Promise<boolean> {
  return exists(fileSystem, joinPath(folder, "snap", "db"));
}

export async function holdsData(fileSystem: FileSystem, folder: string): Promise<boolean> {
  return (
    (await isMemberFolder(fileSystem, folder)) && !(await isUnusedMember(fileSystem, folder).catch(ignoreFileError))
  );
}

/** Returns the first data directory below `directory`. Data that was set aside does not count. */
export async function dataDirBelow(
  fileSystem: FileSystem,
  directory: string,
  depth: number = DEPTH_MAX,
): Promise<string | undefined> {
  for (const name of await namesIn(fileSystem, directory)) {
    const path = joinPath(directory, name);
    if (name === SET_ASIDE_FOLDER) continue;
    if (await holdsData(fileSystem, joinPath(path, "member"))) return path;
    const found = depth > 1 ? await dataDirBelow(fileSystem, path, depth - 1) : undefined;
    if (found !== undefined) return found;
  }
  return undefined;
}

/** An unreadable path counts as absent here and below, since it proves no mistake. */
async function exists(fileSystem: FileSystem, path: string): Promise<boolean> {
  return (await fileSystem.stat(path).catch(ignoreFileError)) !== undefined;
}

async function namesIn(fileSystem: FileSystem, path: string): Promise<string[]> {
  const isDirectory = (await fileSystem.stat(path).catch(ignoreFileError))?.isDirectory === true;
  return (isDirectory && (await fileSystem.list(path).catch(ignoreFileError))) || [];
}

/**
 * True if `folder`, which holds `snap` and `wal`, belongs to a cluster of one that never had a key or a user. The WAL
 * must reach back to the first entry to show that. Whatever cannot be read counts as used.
 */
async function isUnusedMember(fileSystem: FileSystem, folder: string): Promise<boolean> {
  const [snap, wal, db] = [joinPath(folder, "snap"), joinPath(folder, "wal"), joinPath(folder, "snap", "db")];
  if (((await fileSystem.stat(db))?.size ?? 0) > UNUSED_BYTES_MAX) return false;
  const dirs = { ...dataDir(folder, ""), snap, wal };
  const { read, snapshot, roles } = await surveyLog({ fileSystem, dirs }, { isThorough: false, expected: undefined });
  if (read === undefined || snapshot.index > 0 || roles.size > 1) return false;
  const v2Keys = new V2Keys(undefined);
  for await (const entries of entryBatches(fileSystem, read.contents.log)) {
    if (entries.some(isWrite)) return false;
    v2Keys.apply(entries);
  }
  return v2Keys.count === 0 && (await DamagedDatabase.with(fileSystem, { path: db }, async (each) => isEmpty(each)));
}

function isWrite({ type, data }: Entry): boolean {
  if (type !== EntryType.EntryNormal) return false;
  const request = new RaftRequestReader();
  request.read(data ?? EMPTY_BYTES);
  return !request.isV2 && WRITES.includes(request.field);
}

/** The database counts too, because somebody may have put it there. */
function isEmpty(database: DamagedDatabase): boolean {
  const buckets = [Bucket.Key, Bucket.AuthUsers];
  const newest = database.transactions([Bucket.Meta, ...buckets]).next().value!;
  if (!newest.isNewest || !isWhole(newest)) return false;
  let count = 0;
  for (const bucket of buckets) readerOf(newest.buckets).scan(bucket, EMPTY_BYTES, undefined, () => void count++);
  return count === 0;
}
