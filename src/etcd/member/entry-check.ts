/**
 * Verifies that each entry of a database can be decoded, during a scan of the file: the revisions, and the small
 * buckets such as users, leases and members. This rejects a damaged database with an error that names the entry, before
 * a member is built on it. Startup, received snapshots and backups all use this check.
 */
import { utf8Text } from "../../base/bytes.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { goQuote } from "../../base/go/go-quote.ts";
import type { EntryVisitor } from "../disk/bolt/bolt-open.ts";
import { BoltDamagedError } from "../disk/bolt/errors.ts";
import { loadAlarms } from "../state/alarm/alarm-store.ts";
import { loadAuthRevision, loadRoles, loadUsers } from "../state/auth/auth-records.ts";
import { readLeaseRecords } from "../state/lease/lease-record.ts";
import {
  loadClusterVersion,
  loadDowngradeInfo,
  loadMembers,
  loadRemovedIds,
} from "../state/membership/membership-store.ts";
import { type BackendReader, Bucket } from "../state/mvcc/backend.ts";
import { mainOf, REVISION_KEY_BYTES } from "../state/mvcc/revision-key.ts";
import type { StoredEntry } from "../state/mvcc/stored-entry.ts";
import { StoredRevisions } from "../state/mvcc/stored-revisions.ts";

/** For each small bucket, the function with which the member loads it. */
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

/** Is given the entries of the `key` bucket in order. `add` returns false for a damaged entry. */
interface RevisionReader {
  add(entry: StoredEntry): boolean;
}

/**
 * Returns a visitor that throws BoltDamagedError at the first entry that cannot be decoded. `path` is for the error
 * message.
 */
export function entryCheck(path: string, revisions: RevisionReader = new StoredRevisions()): EntryVisitor {
  return (bucket, entry) => {
    let reason: string | undefined;
    if (bucket !== Bucket.Key) reason = unreadableEntry(bucket, entry);
    else if (!revisions.add(entry)) reason = refusedRevision(entry.key);
    if (reason !== undefined) throw new BoltDamagedError(path, -1, -1, reason);
  };
}

/**
 * Describes why an entry of the `key` bucket was rejected.
 * DIVERGES: etcd allows revisions up to 2^63. A revision above 2^53 comes either from damage or from a huge
 * `--bump-revision`, and the two cannot be told apart.
 */
function refusedRevision(key: Uint8Array): string {
  const entry = `bucket "key": entry ${Buffer.from(key).toString("hex")}`;
  if (key.length >= REVISION_KEY_BYTES && !Number.isSafeInteger(mainOf(key)))
    return `${entry} is damaged, or was bumped too far by a restore: revisions above ${Number.MAX_SAFE_INTEGER} are not supported`;
  return `${entry} is no revision, no KeyValue or out of order`;
}

/** Returns a message that names the entry and its defect, or undefined if the entry can be decoded. */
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
