/**
 * Reads back each entry of a database while its file is walked: revisions, and users, leases, members and whatever else
 * has a small bucket. What is damaged is refused where it can be named, before a member is built on it. A start, a
 * received database and a backup have this one check.
 */
import { utf8Text } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import { loadAlarms } from "../../core/alarm/alarm-store.ts";
import { loadAuthRevision, loadRoles, loadUsers } from "../../core/auth/auth-records.ts";
import { readLeaseRecords } from "../../core/lease/lease-record.ts";
import {
  loadClusterVersion,
  loadDowngradeInfo,
  loadMembers,
  loadRemovedIds,
} from "../../core/membership/membership-store.ts";
import { type BackendReader, Bucket } from "../../core/mvcc/backend.ts";
import { mainOf, REVISION_KEY_BYTES } from "../../core/mvcc/revision-key.ts";
import type { StoredEntry } from "../../core/mvcc/stored-entry.ts";
import { StoredRevisions } from "../../core/mvcc/stored-revisions.ts";
import type { EntryVisitor } from "../../storage/bolt/bolt-open.ts";
import { BoltDamagedError } from "../../storage/bolt/errors.ts";

/** What the parts of a member read their buckets with. */
const READERS: ReadonlyMap<string, (reader: BackendReader) => void> = new Map([
  [Bucket.Alarm, loadAlarms],
  [Bucket.Auth, loadAuthRevision],
  [Bucket.AuthRoles, loadRoles],
  [Bucket.AuthUsers, loadUsers],
  [
    Bucket.Cluster,
    (reader) => {
      loadClusterVersion(reader);
      loadDowngradeInfo(reader);
    },
  ],
  [Bucket.Lease, (reader) => readLeaseRecords(reader, 1).next()],
  [Bucket.Members, loadMembers],
  [Bucket.MembersRemoved, loadRemovedIds],
] as const);

/** Takes the entries of the `key` bucket in their order; false for a damaged one. */
interface RevisionReader {
  add(entry: StoredEntry): boolean;
}

/** Throws BoltDamagedError at the first entry of that file which cannot be read back. */
export function entryCheck(path: string, revisions: RevisionReader = new StoredRevisions()): EntryVisitor {
  return (bucket, entry) => {
    let reason: string | undefined;
    if (bucket !== Bucket.Key) reason = unreadableEntry(bucket, entry);
    else if (!revisions.add(entry)) reason = refusedRevision(entry.key);
    if (reason !== undefined) throw new BoltDamagedError(path, -1, -1, reason);
  };
}

/**
 * DIVERGES: etcd has revisions up to 2^63. Only damage or a huge `--bump-revision` leads beyond 2^53, and we cannot
 * tell which it was.
 */
function refusedRevision(key: Uint8Array): string {
  const entry = `bucket "key": entry ${Buffer.from(key).toString("hex")}`;
  if (key.length >= REVISION_KEY_BYTES && !Number.isSafeInteger(mainOf(key)))
    return `${entry} is damaged, or was bumped too far by a restore: revisions above ${Number.MAX_SAFE_INTEGER} are not supported`;
  return `${entry} is no revision, no KeyValue or out of order`;
}

/** What is wrong with an entry, and which one it is; undefined when it can be read back. */
function unreadableEntry(bucket: string, { key, value }: StoredEntry): string | undefined {
  const read = READERS.get(bucket);
  if (read === undefined) return undefined;
  try {
    read({
      get: (_bucket, wanted) => (Buffer.compare(wanted, key) === 0 ? value : undefined),
      scan: (_bucket, _from, _to, visit) => visit(key, value) !== false,
    });
    return undefined;
  } catch (error) {
    const reason = reasonOf(error);
    return `bucket ${goQuote(bucket)}: entry ${goQuote(utf8Text(key))} cannot be read: ${reason}`;
  }
}
