/**
 * Raises the revision of the only member when it is put back on a copy (ADR 0061). Its clients may have seen later
 * revisions than the copy has. If those were used again, a watcher that resumes would silently miss the new writes.
 *
 * DIVERGES: etcd goes on from the copy's revision.
 */

import { requireUnlocked } from "../etcd/disk/data-dir.ts";
import { entryBatches } from "../etcd/disk/wal/outlined-entries.ts";
import { ReplayedDatabase } from "../etcd/member/bootstrap/replayed-database.ts";
import { minLeaseTtlSeconds } from "../etcd/member/config/member-config.ts";
import { entryCheck } from "../etcd/member/entry-check.ts";
import { clockRevision } from "../etcd/state/mvcc/clock-revision.ts";
import { updateRecord } from "../recovery/markers/member-record.ts";
import { isFaulty } from "../recovery/rules/facts.ts";
import { surveyDatabase } from "../recovery/survey/database-survey.ts";
import { continueFromDatabase } from "./copied-start.ts";
import type { Round, StartMemory } from "./inquiry.ts";

const RAISE_MIN = 1e9;

/** Safe to interrupt: the next start then finds a copy whose database is ahead of its WAL, and raises it again. */
export async function raiseRevision({ environment, survey, memory }: Round): Promise<StartMemory> {
  const { clock, config, fileSystem, logger } = environment;
  const { database, log, markers } = survey;
  const readLog = survey.readLog!;
  await requireUnlocked(environment);
  const verified = await surveyDatabase(environment, database.path, { isThorough: true, entryCheck });
  if (isFaulty(verified)) return { ...memory, damage: { part: "database", text: verified.problem! } };
  // Without proof that writes are lost, the directory may only have been moved, and keeps its key history.
  const compacts = markers.rewound.value === true;
  const options = { learnersMax: config.maxLearners, cacheBytes: config.backendCacheBytes };
  let revision = 0;
  await ReplayedDatabase.with(environment, database.path, options, async (replayed) => {
    replayed.setMinLeaseTtl(minLeaseTtlSeconds(config));
    // The only voter commits every entry of its WAL.
    const range = { afterIndex: replayed.index, lastIndex: log.lastIndex };
    for await (const entries of entryBatches(fileSystem, readLog.contents.log, range)) await replayed.apply(entries);
    revision = Math.max(clockRevision(clock.wallNow()), replayed.revision + RAISE_MIN);
    // No entry leads to this state. So it gets an index of its own, from which the WAL goes on as from a snapshot.
    replayed.skipIndex(readLog.contents.hardState!.term);
    replayed.bumpRevision(revision - replayed.revision, { compacts });
  });
  await continueFromDatabase(
    environment,
    readLog,
    await surveyDatabase(environment, database.path, { isThorough: false }),
  );
  await updateRecord(environment, { copy: "moved", rewound: undefined });
  logger.warn("raised the revision, because the only member runs on a copy of its data directory", {
    revision,
    result: compacts ? "watchers read all keys again" : "if the copy is old, restart the clients that watch",
  });
  return memory;
}
