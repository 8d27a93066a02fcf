/** The lossless methods of rebuilding a damaged database with the help of the WAL. */
import { equalBytes, utf8 } from "../../../base/bytes.ts";
import { withClosing } from "../../../base/io/closing.ts";
import type { Entry } from "../../../base/proto/generated/raft.ts";
import { uint64Bytes } from "../../../base/uint64.ts";
import { isHole } from "../../../etcd/disk/bolt/salvage-reader.ts";
import { ReplayedDatabase } from "../../../etcd/member/bootstrap/replayed-database.ts";
import type { ConsistentIndex } from "../../../etcd/state/apply/consistent-index.ts";
import { Bucket } from "../../../etcd/state/mvcc/backend.ts";
import { readCompactionMarks } from "../../../etcd/state/mvcc/compaction-marks.ts";
import { KeyValueReader } from "../../../etcd/state/mvcc/key-value.ts";
import { isTombstoneKey, mainOf } from "../../../etcd/state/mvcc/revision-key.ts";
import { DamagedDatabase, isWhole, readerOf, recordsOf, type Transaction } from "../../survey/damaged-database.ts";
import type { LogRuns } from "./log-runs.ts";
import { changesOnlyKeys } from "./safe-entries.ts";
import { type Environment, otherRecords, type StoredRecord, writeRecords } from "./salvaged-database.ts";

const START: ConsistentIndex = { index: 0, term: 0 };
const TRIALS_MAX = 4;

export interface Rebuild {
  readonly environment: Environment;
  readonly log: LogRuns;
  /** The path of the rebuilt database. */
  readonly path: string;
}

/**
 * Writes the transaction's records into a new database. If `keys` is given, the `key` bucket is taken from it instead.
 */
export function copyTransaction(
  { environment, path }: Omit<Rebuild, "log">,
  transaction: Transaction,
  keys: Transaction = transaction,
): Promise<void> {
  return writeRecords(environment, path, withRevisions(otherRecords(transaction), keys, Number.POSITIVE_INFINITY));
}

/**
 * Replays the committed entries from index 1 onto an empty database. Returns false if the WAL does not start there, or
 * if the result contradicts `left`, the surviving part of the damaged database.
 */
export async function replayFromStart(
  { environment, log, path }: Rebuild,
  left: { readonly transaction: Transaction; readonly hasChecksums: boolean } | undefined,
): Promise<boolean> {
  const tail = log.isRestored ? undefined : log.tailAfter(START);
  if (tail === undefined) return false;
  await environment.fileSystem.remove(path);
  const database = await ReplayedDatabase.open(environment, path, { learnersMax: Number.POSITIVE_INFINITY });
  return await withClosing(database, async () => {
    const applied = left?.transaction.applied.index ?? 0;
    await database.apply(tail.entries.slice(0, Math.max(tail.commitIndex, tail.endsLog ? applied : 0)));
    if (left === undefined) return true;
    const to = database.index < applied ? database.revision : Number.POSITIVE_INFINITY;
    const { equal, different } = compare(left.transaction, database, { after: database.store.compactRevision, to });
    // Without checksums, a differing record may itself be corrupt, so a majority of equal records is enough.
    return different === 0 || (!left.hasChecksums && different < equal);
  });
}

/**
 * Restores the holes (lost ranges) of the `key` bucket. It truncates the key history at a revision before the first
 * hole, finds the Raft entry that wrote that revision, and replays from there. The replay runs with the final leases
 * and users rather than those of the time, so its result is accepted only if it reproduces every intact record. Returns
 * false if it does not.
 */
export async function fillHoles(rebuild: Rebuild, transaction: Transaction): Promise<boolean> {
  const { environment, log } = rebuild;
  const { buckets, applied } = transaction;
  const parts = buckets.get(Bucket.Key)!;
  if (!isWhole({ ...transaction, buckets: new Map([...buckets, [Bucket.Key, []]]) })) return false;
  const before = parts[parts.findIndex(isHole) - 1];
  const { scheduled = 0, finished = 0 } = readCompactionMarks(readerOf(buckets));
  if (before === undefined || isHole(before)) return false;
  // The replay starts at the revision of this record. That revision must end before the hole, and must not be
  // compacted.
  const hole = parts.find(isHole)!;
  const anchor = [...recordsOf([before])].find(
    ([key, value]) =>
      value.length > 0 &&
      !isTombstoneKey(key) &&
      mainOf(key) >= Math.max(scheduled, finished) &&
      mainOf(key) < mainOf(hole.from!),
  );
  const run = log.runs.findLast(({ after }) => after < applied.index);
  if (anchor === undefined || run === undefined || log.tailAfter(applied) === undefined) return false;
  const entries = run.entries.slice(0, applied.index - run.after);
  const kv = new KeyValueReader();
  kv.parse(anchor[1]);
  const value = Buffer.from(kv.value);
  const writers = entries.filter(({ data }) => {
    const bytes = Buffer.from(data.buffer, data.byteOffset, data.length);
    return bytes.includes(kv.key, 0, "latin1") && bytes.includes(value);
  });
  const end = parts.at(-1)!;
  const path = `${rebuild.path}.trial`;
  const revision = mainOf(anchor[0]);
  const reproduces = async ({ index }: Entry): Promise<boolean> => {
    const replayed = entries.slice(index - run.after);
    // If the bucket ends in a hole, no later record can confirm the result. Then require an unambiguous starting entry,
    // and entries that change nothing but keys.
    if (isHole(end) && (writers.length > 1 || !replayed.every(changesOnlyKeys))) return false;
    const rewound: StoredRecord = [Bucket.Meta, utf8("consistent_index"), uint64Bytes(index)];
    await writeRecords(
      environment,
      path,
      withRevisions([...otherRecords(transaction), rewound], transaction, revision),
    );
    const database = await ReplayedDatabase.open(environment, path);
    return await withClosing(database, async () => {
      await database.apply(replayed);
      const { different } = compare(transaction, database, { after: revision, to: Number.POSITIVE_INFINITY });
      const isLongEnough = isHole(end)
        ? database.revision >= mainOf(end.from!)
        : database.revision === mainOf(end.last);
      return different === 0 && isLongEnough && database.index === applied.index;
    });
  };
  try {
    for (const writer of writers.slice(0, TRIALS_MAX)) {
      if (!(await reproduces(writer))) continue;
      await DamagedDatabase.with(environment.fileSystem, { path }, (trial) =>
        copyTransaction(rebuild, transaction, trial.transactions().next().value!),
      );
      return true;
    }
    return false;
  } finally {
    await environment.fileSystem.remove(path);
  }
}

function* withRevisions(
  others: Iterable<StoredRecord>,
  { buckets }: Transaction,
  last: number,
): Generator<StoredRecord> {
  yield* others;
  for (const [key, value] of recordsOf(buckets.get(Bucket.Key)!)) {
    if (mainOf(key) > last) return;
    yield [Bucket.Key, key, value];
  }
}

function compare(
  { buckets }: Transaction,
  { backend }: ReplayedDatabase,
  { after, to }: { readonly after: number; readonly to: number },
): { equal: number; different: number } {
  const counts = { equal: 0, different: 0 };
  for (const [key, value] of recordsOf(buckets.get(Bucket.Key)!)) {
    if (mainOf(key) <= after || mainOf(key) > to) continue;
    const replayed = backend.get(Bucket.Key, key);
    counts[replayed !== undefined && equalBytes(replayed, value) ? "equal" : "different"]++;
  }
  return counts;
}
