/**
 * Writes a new database from the intact parts of a damaged one, and determines what was lost. A "hole" is a key range
 * whose pages could not be read.
 */

import { withClosing } from "../../../base/io/closing.ts";
import { changing, inlineCommand } from "../../../base/text/printed-command.ts";
import { BoltBackend } from "../../../etcd/disk/bolt/backend.ts";
import { isHole, type Leaf } from "../../../etcd/disk/bolt/salvage-reader.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import { loadAuthEnabled, loadRoles, loadUsers } from "../../../etcd/state/auth/auth-records.ts";
import { Bucket } from "../../../etcd/state/mvcc/backend.ts";
import { readCompactionMarks } from "../../../etcd/state/mvcc/compaction-marks.ts";
import { KeyValueReader } from "../../../etcd/state/mvcc/key-value.ts";
import { isTombstoneKey, mainOf, revisionKey } from "../../../etcd/state/mvcc/revision-key.ts";
import { type DamagedDatabase, readerOf, recordsOf, type Transaction } from "../../survey/damaged-database.ts";
import { type Findings, holeRecords, revisionsOf } from "./hole-records.ts";
import type { LossReport, RevisionRange } from "./loss-report.ts";

const CACHE_BYTES = 16 << 20;
const COMMIT_BYTES = 2 << 20;

export type Environment = Pick<ToolEnvironment, "fileSystem" | "clock" | "logger">;
export type StoredRecord = readonly [bucket: Bucket, key: Uint8Array, value: Uint8Array];

export interface SalvageOptions {
  /**
   * True if the caller will replay the WAL entries that follow the salvaged bbolt transaction, so that the file need
   * not be searched for later revisions.
   */
  readonly isReplayed?: boolean;
  /** Additional leaves to fill holes from, taken from an older database of the same cluster. */
  readonly otherLeaves?: readonly Leaf[];
}

export interface Salvaged {
  readonly report: LossReport;
  /** The newest revision that was recovered. */
  readonly revision: number;
  /** The keys (as Latin-1 strings) that no lost revision can have changed. */
  readonly currentKeys: ReadonlySet<string>;
}

/** Writes the records into a new database, replacing any file at `path`. */
export async function writeRecords(
  { fileSystem, clock, logger }: Environment,
  path: string,
  records: Iterable<StoredRecord>,
): Promise<void> {
  await fileSystem.remove(path);
  const backend = await BoltBackend.open({ fileSystem, clock, logger, path, cacheBytes: CACHE_BYTES });
  await withClosing(backend, async () => {
    let bytes = 0;
    for (const [bucket, key, value] of records) {
      backend.put(bucket, key, value);
      backend.endBatch();
      bytes += key.length + value.length;
      if (bytes < COMMIT_BYTES) continue;
      bytes = 0;
      await backend.commit();
    }
  });
}

/** Yields the records of all buckets except `key`. */
export function* otherRecords({ buckets }: Transaction): Generator<StoredRecord, void, void> {
  for (const [bucket, parts] of buckets)
    if (bucket !== Bucket.Key) for (const [key, value] of recordsOf(parts)) yield [bucket, key, value];
}

export async function writeSalvaged(
  environment: Environment,
  { database, transaction }: { readonly database: DamagedDatabase; readonly transaction: Transaction },
  path: string,
  { isReplayed = false, otherLeaves = [] }: SalvageOptions = {},
): Promise<Salvaged> {
  const { scheduled = 0, finished = 0 } = readCompactionMarks(readerOf(transaction.buckets));
  const findings: Findings = { lost: [], compactRevision: Math.max(scheduled, finished) };
  const parts = [...transaction.buckets.get(Bucket.Key)!];
  const end = parts.at(-1);
  const isOld = !transaction.isNewest && !isReplayed;
  if (isOld && (end === undefined || !isHole(end)))
    parts.push({
      from: revisionKey(Math.max(end ? mainOf(end.last) : 1, findings.compactRevision) + 1, 0),
      to: undefined,
    });
  const leaves = parts.some(isHole) ? [...database.revisionLeaves(), ...otherLeaves] : [];
  const unverified: RevisionRange[] = [];
  /** The revision of each live key. It is negated if the record came from a page that no intact parent links to. */
  const live = new Map<string, number>();
  const kv = new KeyValueReader();
  let revision = Math.max(1, findings.compactRevision);
  function* records(): Generator<StoredRecord, void, void> {
    yield* otherRecords(transaction);
    for (const part of parts) {
      let count = 0;
      for (const [key, value] of isHole(part) ? holeRecords(part, leaves, findings) : recordsOf([part])) {
        count++;
        revision = Math.max(revision, mainOf(key));
        kv.parse(value);
        if (isTombstoneKey(key)) live.delete(kv.key);
        else if (value.length > 0) live.set(kv.key, isHole(part) ? -mainOf(key) : mainOf(key));
        yield [Bucket.Key, key, value];
      }
      if (isHole(part) && count > 0) unverified.push(revisionsOf(part));
    }
  }
  await writeRecords(environment, path, records());
  const lostRevisions = merged(findings.lost);
  const lastLost = lostRevisions.at(-1)?.to ?? 0;
  const keysWith = (test: (revision: number) => boolean): string[] =>
    [...live.keys()].filter((key) => test(live.get(key)!)).sort();
  const report = {
    lostRevisions,
    unverifiedRevisions: merged(unverified),
    mayBeStale: keysWith((at) => Math.abs(at) <= lastLost),
    mayBeDeleted: keysWith((at) => at < 0 && -at <= findings.compactRevision),
    notes: otherLosses(transaction, isOld || !transaction.isConsistent),
  };
  const lastDoubt = Math.max(lastLost, report.unverifiedRevisions.at(-1)?.to ?? 0);
  return { report, revision, currentKeys: new Set(keysWith((at) => at > lastDoubt)) };
}

function merged(ranges: readonly RevisionRange[]): RevisionRange[] {
  const result: RevisionRange[] = [];
  for (const { from, to } of ranges.toSorted((a, b) => a.from - b.from)) {
    const last = result.at(-1);
    if (last === undefined || from > last.to + 1) result.push({ from, to });
    else result[result.length - 1] = { from: last.from, to: Math.max(last.to, to) };
  }
  return result;
}

/**
 * Describes the losses outside the `key` bucket. Lost users and roles are never recovered from pages that may have been
 * freed, because that could restore revoked permissions.
 */
function otherLosses({ buckets, applied }: Transaction, isOld: boolean): string[] {
  const reader = readerOf(buckets);
  const isLost = (bucket: Bucket): boolean => buckets.get(bucket)!.some(isHole);
  const users = loadUsers(reader);
  const isEnabled = loadAuthEnabled(reader);
  const state = isEnabled ? "Authentication is on." : "AUTHENTICATION IS OFF: anyone can read and write.";
  const notes: string[] = [];
  if (isLost(Bucket.Auth))
    notes.push(
      `The authentication switch is lost. ${state} If it was on, run ${inlineCommand(changing`etcdctl auth enable`)} before clients connect.`,
    );
  else if (isOld)
    notes.push(
      `Users, roles, leases and the authentication switch are those of entry ${applied.index}, and may be outdated. ${state}`,
    );
  if (isLost(Bucket.AuthUsers)) notes.push(`Users may be lost; ${users.size} are left. ${state}`);
  if (isLost(Bucket.AuthRoles)) notes.push(`Roles may be lost; ${loadRoles(reader).size} are left.`);
  if (isLost(Bucket.AuthUsers) && isEnabled && !users.has("root"))
    notes.push(
      "The user root is lost, so nobody can administer this data. Copy the keys out with `etcdctl get --from`.",
    );
  if (isLost(Bucket.Lease)) notes.push("Leases may be lost. The keys of a lost lease no longer expire.");
  const others = [Bucket.Meta, Bucket.Alarm, Bucket.Cluster, Bucket.Members, Bucket.MembersRemoved].filter(isLost);
  if (others.length > 0) notes.push(`Records of these buckets may be lost: ${others.join(", ")}.`);
  return notes;
}

export const NO_CHECKSUMS_NOTE =
  "The database has no page checksums, so a changed byte inside a key or value goes unnoticed.";
