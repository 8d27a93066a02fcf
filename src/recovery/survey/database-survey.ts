/**
 * Reads the facts about a database file. For a damaged file, they come from the newest transaction that can still be
 * read.
 */

import { withClosing } from "../../base/io/closing.ts";
import { isUnreadable } from "../../base/io/uncached.ts";
import { AlarmType } from "../../base/proto/generated/rpc.ts";
import { readMeta } from "../../etcd/disk/bolt/bolt-open.ts";
import { wasNeverCreated } from "../../etcd/disk/bolt/database-path.ts";
import { BoltDamagedError } from "../../etcd/disk/bolt/errors.ts";
import { OfflineBolt, type OfflineOptions } from "../../etcd/disk/bolt/offline.ts";
import { loadAlarms } from "../../etcd/state/alarm/alarm-store.ts";
import { loadConsistentIndex } from "../../etcd/state/apply/consistent-index.ts";
import { RESTORE_TERM } from "../../etcd/state/apply/log-outline.ts";
import { loadAuthEnabled } from "../../etcd/state/auth/auth-records.ts";
import { loadClusterVersion, loadMembers, loadRemovedIds } from "../../etcd/state/membership/membership-store.ts";
import { type BackendReader, Bucket } from "../../etcd/state/mvcc/backend.ts";
import { validateStorageVersion } from "../../etcd/state/version/storage-version.ts";
import type { DatabaseContents, DatabaseFacts } from "../rules/facts.ts";
import { DamagedDatabase, type EntryCheck, isWhole, readerOf } from "./damaged-database.ts";

export interface SurveyOptions {
  /**
   * If true, reads every page of the database, and reads the WAL bypassing the page cache. If false, reads only the
   * database's small buckets, unless they show damage. A starting member verifies the rest while it builds its key
   * index.
   */
  readonly isThorough: boolean;
  readonly entryCheck?: EntryCheck | undefined;
}

const SMALL_BUCKETS = [Bucket.Meta, Bucket.Members, Bucket.MembersRemoved, Bucket.Cluster, Bucket.Alarm, Bucket.Auth];
/** Both etcd and etcd-ts create a database with at most this many pages, and with the transaction IDs 0 and 1. */
const NEW_FILE_PAGES = 4;
const NO_CONTENTS: DatabaseContents = { index: 0, term: 0, members: [], removedIds: new Set() };

export async function surveyDatabase(
  { fileSystem, clock }: Pick<OfflineOptions, "fileSystem" | "clock">,
  path: string,
  { isThorough, entryCheck }: SurveyOptions,
): Promise<DatabaseFacts> {
  const unknown = { problem: undefined, unsupported: undefined, metaProblem: undefined, corruptIds: [] };
  const stat = await fileSystem.stat(path);
  const unset = {
    isSealed: false,
    isUnfinished: false,
    isAuthEnabled: false,
    isRestored: false,
    identity: stat?.identity ?? "",
  };
  const absent = { ...NO_CONTENTS, ...unknown, ...unset, state: "absent", path } as const;
  if (stat === undefined) return absent;
  const file = await fileSystem.open(path, "read");
  return await withClosing(file, async () => {
    const fileBytes = await file.size();
    const database = DamagedDatabase.of(file, fileBytes, entryCheck);
    const intact = async (reader: BackendReader): Promise<DatabaseFacts> => {
      const { damage } = await readMeta(file, fileBytes);
      const version = validateStorageVersion(reader);
      return {
        ...absent,
        ...contentsOf(reader),
        state: "intact",
        corruptIds: loadAlarms(reader).flatMap(({ alarm, memberID }) => (alarm === AlarmType.CORRUPT ? memberID : [])),
        isSealed: database.hasChecksums,
        isAuthEnabled: loadAuthEnabled(reader),
        // A new cluster has this term too, but gets its version from its first leader.
        isRestored: loadConsistentIndex(reader).term === RESTORE_TERM && loadClusterVersion(reader) !== undefined,
        unsupported: version.ok ? undefined : version.reason,
        metaProblem: damage && `its meta page at offset ${damage.offset} is damaged (${damage.reason})`,
      };
    };
    try {
      // A database file that was never initialized is not damaged. A start creates it again.
      if (await wasNeverCreated(file))
        return database.metas.length > 0
          ? { ...absent, state: "intact" }
          : { ...absent, problem: `${path}: the file is empty` };
      const newest = isThorough ? undefined : database.transactions(SMALL_BUCKETS).next().value!;
      if (newest?.isNewest === true && isWhole(newest)) return await intact(readerOf(newest.buckets));
      const visit = entryCheck?.(path);
      const bolt = await OfflineBolt.open({ fileSystem, clock, path, lock: false, ...(visit && { visit }) });
      return await withClosing(bolt, () => intact(bolt.reader));
    } catch (error) {
      if (!(error instanceof BoltDamagedError) && !isUnreadable(error)) throw error;
      const { metas, pageSize } = database;
      const isNew = metas.every(({ txid, pageCount }) => txid <= 1 && pageCount <= NEW_FILE_PAGES);
      return {
        ...absent,
        ...salvagedContents(database),
        state: isUnreadable(error) ? "unreadable" : "damaged",
        problem: error.message,
        isSealed: database.hasChecksums,
        isUnfinished: !isUnreadable(error) && isNew && fileBytes <= NEW_FILE_PAGES * pageSize,
      };
    }
  });
}

function contentsOf(reader: BackendReader): DatabaseContents {
  return {
    ...loadConsistentIndex(reader),
    members: [...loadMembers(reader).values()],
    removedIds: loadRemovedIds(reader),
  };
}

function salvagedContents(database: DamagedDatabase): DatabaseContents {
  for (const { applied, buckets } of database.transactions(SMALL_BUCKETS))
    if (applied.index > 0) return contentsOf(readerOf(buckets));
  return NO_CONTENTS;
}
