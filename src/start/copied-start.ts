/**
 * Makes the files of a copied data directory consistent (ADR 0061). The files of a running member are copied one after
 * another, so the WAL may end before the index in the database or in the WAL mark (`member/wal-mark`, which records how
 * far the WAL has reached). Each step is safe to interrupt, and the data directory is examined again afterwards.
 */

import { withClosing } from "../base/io/closing.ts";
import { BootstrapError } from "../etcd/disk/bootstrap-error.ts";
import { Snapshotter } from "../etcd/disk/snap/snapshotter.ts";
import { repairWal } from "../etcd/disk/wal/repair.ts";
import type { IntactLog } from "../etcd/disk/wal/wal-check.ts";
import { lockOf, problemText } from "../etcd/disk/wal/wal-problem.ts";
import { skipLogTo } from "../etcd/member/bootstrap/bootstrap.ts";
import { entryCheck } from "../etcd/member/entry-check.ts";
import { confStateOf } from "../etcd/state/membership/conf-state-json.ts";
import { encodeV2Membership } from "../etcd/state/membership/v2-snapshot.ts";
import { writeMarker } from "../recovery/markers/marker-file.ts";
import { type DatabaseFacts, isFaulty } from "../recovery/rules/facts.ts";
import { surveyDatabase } from "../recovery/survey/database-survey.ts";
import type { Round, StartMemory } from "./inquiry.ts";
import type { RepairEnvironment } from "./repair/repair-environment.ts";

export async function acceptCopy({ environment, survey, found, memory }: Round): Promise<StartMemory> {
  const { fileSystem, dirs, logger } = environment;
  const { log, readLog, database } = survey;
  const isAhead =
    readLog !== undefined && found.database === "intact" && database.term > 0 && database.index > log.lastIndex;
  if (isAhead || log.hasHole) {
    // Commits made while the files were being copied may have torn the database. The WAL is then the only way to
    // rebuild it, so verify the database before changing the WAL.
    const verified = await surveyDatabase(environment, database.path, { isThorough: true, entryCheck });
    if (isFaulty(verified)) return { ...memory, damage: { part: "database", text: verified.problem! } };
  }
  const isAlone = found.standing === "alone";
  logger.warn("the data directory is a copy of a running member's, and lacks its last writes", {
    reason: found.logProblem,
    result: isAlone ? "it goes on without them" : "it takes them from the other members, if one has them",
  });
  if (isAlone) await writeMarker(environment, "rewound", true);
  // Write the WAL mark first, because the steps below remove the evidence of missing entries. If the WAL has a hole, it
  // is truncated there. In that case keep the mark's indexes: they must still be compared with the truncated WAL.
  const mark = log.hasHole ? found.mark! : { ...found.mark!, heldIndex: 0, receivedIndex: 0 };
  await writeMarker(environment, "walMark", { ...mark, doubtIndex: isAlone ? 0 : 1 });
  if (log.hasHole) {
    const cut = await repairWal(fileSystem, dirs.wal, logger, { cutsHole: true });
    if (!cut.ok) throw new BootstrapError(`failed to repair the WAL: ${problemText(cut.problem)}`, lockOf(cut.problem));
  }
  if (isAhead) await continueFromDatabase(environment, readLog, database);
  return memory;
}

/**
 * Records the database as a Raft snapshot, and continues the WAL from there. This is valid because the database
 * contains the effects of all entries up to its index.
 */
export async function continueFromDatabase(
  { fileSystem, clock, logger, dirs, config }: RepairEnvironment,
  log: IntactLog,
  { path, index, term, members, removedIds }: DatabaseFacts,
): Promise<void> {
  // The program that copied the database may not have fsynced it.
  const file = await fileSystem.open(path, "write");
  await withClosing(file, () => file.datasync());
  const metadata = { index, term, confState: confStateOf(members) };
  const data = encodeV2Membership({ members, removedIds: [...removedIds], version: undefined });
  await new Snapshotter({ fileSystem, clock, log: logger, directory: dirs.snap }).save({ data, metadata });
  const segment = config.walSegmentBytes === undefined ? {} : { segmentBytes: config.walSegmentBytes };
  await skipLogTo({ fileSystem, clock, log: logger, directory: dirs.wal, ...segment }, log, metadata);
}
