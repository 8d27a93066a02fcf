/** The ways in which a WAL replaces a damaged database without any loss. */
import { equalBytes, utf8 } from "../../base/bytes.ts";
import { uint64Bytes } from "../../base/uint64.ts";
import type { ConsistentIndex } from "../../core/apply/consistent-index.ts";
import { Bucket } from "../../core/mvcc/backend.ts";
import { readCompactionMarks } from "../../core/mvcc/compaction-marks.ts";
import { KeyValueReader } from "../../core/mvcc/key-value.ts";
import { isTombstoneKey, mainOf } from "../../core/mvcc/revision-key.ts";
import { withClosing } from "../../io/closing.ts";
import type { Entry } from "../../proto/generated/raft.ts";
import { isHole } from "../../storage/bolt/salvage-reader.ts";
import {
  DamagedDatabase,
  isWhole,
  readerOf,
  recordsOf,
  type Transaction,
} from "../../storage/survey/damaged-database.ts";
import { ReplayedDatabase } from "../replay/replayed-database.ts";
import type { LogRuns } from "./log-runs.ts";
import { changesOnlyKeys } from "./safe-entries.ts";
import { type Environment, otherRecords, type StoredRecord, writeRecords } from "./salvaged-database.ts";

const START: ConsistentIndex = { index: 0, term: 0 };
const TRIALS_MAX = 4;

export interface Rebuild {
  readonly environment: Environment;
  readonly log: LogRuns;
  /** Where the result is written. */
  readonly path: string;
}

/** `keys` has the `key` bucket, if that is another transaction. */
export function copyTransaction(
  { environment, path }: Omit<Rebuild, "log">,
  transaction: Transaction,
  keys: Transaction = transaction,
): Promise<void> {
  return writeRecords(environment, path, withRevisions(otherRecords(transaction), keys, Number.POSITIVE_INFINITY));
}

/**
 * Replays the committed entries from the first one onto an empty database. False if the log does not begin there, or
 * the result contradicts what is left of the database.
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
    // Without checksums, a record that differs may itself be the damage.
    return different === 0 || (!left.hasChecksums && different < equal);
  });
}

/**
 * Fills the holes of the `key` bucket: cuts the history off before the first hole, finds the entry that wrote its last
 * revision, and replays from there. Leases and users are those of the end, so the result counts only if it has every
 * intact record again. False if that fails.
 */
export async function fillHoles(rebuild: Rebuild, transaction: Transaction): Promise<boolean> {
  const { environment, log } = rebuild;
  const { buckets, applied } = transaction;
  const parts = buckets.get(Bucket.Key)!;
  if (!isWhole({ ...transaction, buckets: new Map([...buckets, [Bucket.Key, []]]) })) return false;
  const before = parts[parts.findIndex(isHole) - 1];
  const { scheduled = 0, finished = 0 } = readCompactionMarks(readerOf(buckets));
  if (before === undefined || isHole(before)) return false;
  // Its transaction must end before the hole, and no compaction may have passed it.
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
    // No record after a last hole confirms the result, so nothing else may have had a part in it.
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
