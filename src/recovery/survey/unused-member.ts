/** Recognizes the data of a member that nobody has used, such as the one that Debian's package starts. */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { joinPath } from "../../base/io/join-path.ts";
import { dataDir } from "../../etcd/disk/data-dir.ts";
import { entryBatches } from "../../etcd/disk/wal/outlined-entries.ts";
import { type Entry, EntryType } from "../../etcd/raft/types.ts";
import { RaftRequestReader, RequestField } from "../../etcd/state/apply/raft-request.ts";
import { V2Keys } from "../../etcd/state/membership/v2-keys.ts";
import { Bucket } from "../../etcd/state/mvcc/backend.ts";
import { DamagedDatabase, isWhole, readerOf } from "./damaged-database.ts";
import { surveyLog } from "./log-survey.ts";

/** A larger database has held data, and is not worth reading. */
const UNUSED_BYTES_MAX = 32 << 20;
const WRITES: readonly number[] = [RequestField.Put, RequestField.Txn, RequestField.AuthUserAdd];

/**
 * True if `folder`, which holds `snap` and `wal`, belongs to a cluster of one that never had a key or a user. The WAL
 * must reach back to the first entry to show that. Whatever cannot be read counts as used.
 */
export async function isUnusedMember(fileSystem: FileSystem, folder: string): Promise<boolean> {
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
