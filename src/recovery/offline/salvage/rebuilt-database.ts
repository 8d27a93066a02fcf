/**
 * Builds the best possible database from a member's damaged database and its WAL: an exact one if possible, otherwise a
 * salvaged one, which has only the intact parts.
 */
import { utf8 } from "../../../base/bytes.ts";
import type { Entry } from "../../../base/proto/generated/raft.ts";
import { uint64Bytes } from "../../../base/uint64.ts";
import { Bucket } from "../../../etcd/state/mvcc/backend.ts";
import {
  DamagedDatabase,
  type EntryCheck,
  type Transaction,
  wholeTransactions,
} from "../../survey/damaged-database.ts";
import { copyTransaction, fillHoles, type Rebuild, replayFromStart } from "./exact-rebuild.ts";
import { type LossReport, NO_LOSS } from "./loss-report.ts";
import { safeEntries } from "./safe-entries.ts";
import { NO_CHECKSUMS_NOTE, writeRecords, writeSalvaged } from "./salvaged-database.ts";

export interface Rebuilt {
  /** How the database was built, as a phrase that completes "it was ...". */
  readonly method: string;
  /** The lost data. Undefined if the database is the exact state as of some Raft entry. */
  readonly loss?: LossReport;
  /** Set together with `loss`: the Raft entries after the database's index that are safe to replay. */
  readonly entries?: readonly Entry[];
  /** True if the damaged database had no checksums, so that salvaged values may be corrupt. */
  readonly isUnverified?: boolean;
  /** The consistent index that the damaged database had reached. */
  readonly appliedIndex: number;
}

export interface DamagedFile {
  /** The damaged database's path, or undefined if the file is missing. */
  readonly path: string | undefined;
  readonly entryCheck?: EntryCheck | undefined;
}

const FROM_START = "rebuilt from the WAL, which begins at the first entry";
const UNKNOWN_AUTH =
  "Users, roles and the authentication switch are lost, unless the WAL sets them. AUTHENTICATION MAY BE OFF: " +
  "check `etcdctl auth status` before clients connect.";

/** Rebuilds the database at `rebuild.path`. Resolves to undefined if nothing can be recovered. */
export async function rebuildDatabase(
  rebuild: Rebuild,
  { path, entryCheck }: DamagedFile,
): Promise<Rebuilt | undefined> {
  if (path !== undefined)
    return await DamagedDatabase.with(rebuild.environment.fileSystem, { path, entryCheck }, (database) =>
      fromPages(rebuild, database),
    );
  return (await replayFromStart(rebuild, undefined))
    ? { method: FROM_START, appliedIndex: 0 }
    : fromLaterEntries(rebuild);
}

async function fromPages(rebuild: Rebuild, database: DamagedDatabase): Promise<Rebuilt | undefined> {
  const { environment, log, path } = rebuild;
  const { hasChecksums } = database;
  const transaction = database.transactions().next().value!;
  const appliedIndex = transaction.applied.index;
  const reaches = (start: Transaction["applied"]): boolean => {
    const tail = log.tailAfter(start);
    const end = start.index + (tail?.entries.length ?? 0);
    return (
      tail !== undefined && end >= Math.max(appliedIndex, log.commitIndex) && (tail.endsLog || transaction.isNewest)
    );
  };
  // Prefer a full replay: the WAL has checksums, whereas the database's pages may have none.
  const fromStart = (): Promise<boolean> => replayFromStart(rebuild, { transaction, hasChecksums });
  if (reaches({ index: 0, term: 0 }) && (await fromStart())) return { method: FROM_START, appliedIndex };
  for (const each of wholeTransactions(database)) {
    if (!each.isNewest && !reaches(each.applied)) continue;
    await copyTransaction(rebuild, each);
    return { method: `rebuilt from its intact transaction of entry ${each.applied.index} and the WAL`, appliedIndex };
  }
  if ((transaction.isNewest || reaches(transaction.applied)) && (await fillHoles(rebuild, transaction)))
    return { method: "completed from the WAL", appliedIndex };

  if (appliedIndex === 0 && database.revisionLeaves().length === 0)
    return (await fromStart()) ? { method: FROM_START, appliedIndex } : await fromLaterEntries(rebuild);
  const tail = appliedIndex === 0 ? undefined : log.tailAfter(transaction.applied);
  const earlier = `${path}.earlier`;
  const hasEarlier = await replayFromStart({ ...rebuild, path: earlier }, { transaction, hasChecksums });
  const write = (other?: DamagedDatabase): ReturnType<typeof writeSalvaged> => {
    const otherLeaves = other?.revisionLeaves() ?? [];
    return writeSalvaged(environment, { database, transaction }, path, {
      isReplayed: tail?.endsLog === true,
      otherLeaves,
    });
  };
  const { report, currentKeys } = await (hasEarlier
    ? DamagedDatabase.with(environment.fileSystem, { path: earlier }, write)
    : write());
  const notes = report.notes.concat(hasChecksums ? [] : NO_CHECKSUMS_NOTE);
  // If the salvage started from an older bbolt transaction and added later revisions that it found in other pages,
  // replay nothing: those revisions must not be applied a second time.
  const entries = transaction.isNewest || tail?.endsLog === true ? (tail?.entries ?? []) : [];
  return { ...withEntries({ ...report, notes }, entries, currentKeys), isUnverified: !hasChecksums, appliedIndex };
}

/**
 * The last resort if the database is lost and the WAL does not start from an empty one: replay the WAL's last entries
 * onto an empty database.
 */
async function fromLaterEntries({ environment, log, path }: Rebuild): Promise<Rebuilt | undefined> {
  const run = log.runs.findLast(({ entries }) => entries.length > 0);
  if (run === undefined) return undefined;
  await writeRecords(environment, path, [[Bucket.Meta, utf8("consistent_index"), uint64Bytes(run.after)]]);
  const note = `The database is lost: only the keys that WAL entries ${run.after + 1} to ${log.lastIndex} write are saved.`;
  const lostRevisions = [{ from: 2, to: Number.POSITIVE_INFINITY }];
  return {
    ...withEntries({ ...NO_LOSS, lostRevisions, notes: [note, UNKNOWN_AUTH] }, run.entries, new Set()),
    appliedIndex: 0,
  };
}

function withEntries(
  report: LossReport,
  all: readonly Entry[],
  currentKeys: ReadonlySet<string>,
): Pick<Rebuilt, "method" | "loss" | "entries"> {
  const hasAllKeys = report.lostRevisions.length + report.unverifiedRevisions.length === 0;
  const { entries, skipped, skippedKeys } = hasAllKeys
    ? { entries: all, skipped: 0, skippedKeys: [] }
    : safeEntries(all, currentKeys);
  const notes = [...report.notes];
  if (all.length > 0)
    notes.push(
      `WAL entries ${all[0]!.index} to ${all.at(-1)!.index} are replayed onto incomplete data: their revisions may differ, ` +
        "and a write fails if its lease or user is lost.",
    );
  if (skipped > 0)
    notes.push(`${skipped} of them are left out, because they are transactions that compare a key that may be stale.`);
  const mayBeStale = [...new Set([...report.mayBeStale, ...skippedKeys])].sort();
  return { method: "salvaged", loss: { ...report, mayBeStale, notes }, entries };
}
