/**
 * The database file when a member starts: a received one that a crash kept from its place, the defragmentation asked for at the start, and
 * whether the database fits the log and the snapshot beside it.
 */
import { humanBytes } from "../../base/text/human-bytes.ts";
import { databaseFileName } from "../../codec/snap/snapshot-file.ts";
import { loadConsistentIndex } from "../../core/apply/consistent-index.ts";
import { loadMembers } from "../../core/membership/membership-store.ts";
import { validateStorageVersion } from "../../core/version/storage-version.ts";
import { withClosing } from "../../io/closing.ts";
import type { FileSystem } from "../../io/file-system.ts";
import type { Logger } from "../../io/logger.ts";
import { BoltDamagedError, BoltLockedError } from "../../storage/bolt/errors.ts";
import { OfflineBolt, type OfflineOptions } from "../../storage/bolt/offline.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import { type DataDir, dataDir } from "../../storage/data-dir.ts";
import { newestSnapshotEntry } from "../../storage/wal/newest-snapshot.ts";
import { walExists } from "../../storage/wal/wal-reader.ts";
import { damagedAtStart } from "../damage/start-damage.ts";
import type { MemberEnvironment } from "../member-environment.ts";
import type { OpenDatabase } from "../member-state.ts";

/** The database that came with the snapshot of this index takes the place of the present one. */
export async function installReceivedDatabase(fileSystem: FileSystem, dirs: DataDir, index: number): Promise<void> {
  await fileSystem.rename(`${dirs.snap}/${databaseFileName(index)}`, dirs.db);
  await fileSystem.syncDirectory(dirs.snap);
}

/**
 * A crash between the receipt of a snapshot and its installation: the newer database takes the place of the old one. `syncLog` makes durable what says that
 * the snapshot counts: a killed member may not have come to that, and behind a log without it the newer database would leave a gap.
 */
export async function adoptReceivedDatabase(
  { fileSystem, clock, dirs, logger }: Pick<MemberEnvironment, "fileSystem" | "clock" | "dirs" | "logger">,
  index: number,
  syncLog: () => Promise<void>,
): Promise<void> {
  const path = `${dirs.snap}/${databaseFileName(index)}`;
  if ((await fileSystem.stat(path)) === undefined) return;
  const present = await fileSystem.open(dirs.db, "write");
  await withClosing(present, async () => {
    // Else the member that runs here is about to install it.
    if (!(await present.lock({ flockOnly: true }))) throw new BoltLockedError(dirs.db);
    // A copy that was sent twice, or came too late.
    if ((await appliedIndexOf({ fileSystem, clock, path: dirs.db })) >= index) return;
    await syncLog();
    await installReceivedDatabase(fileSystem, dirs, index);
    logger.info("recovered v3 backend from a received snapshot", { path, "snapshot-index": index });
  });
}

/** The consistent index of a database that the caller has locked; 0 if it is empty or damaged. */
async function appliedIndexOf(options: OfflineOptions): Promise<number> {
  try {
    const database = await OfflineBolt.open({ ...options, lock: false });
    return await withClosing(database, async () => loadConsistentIndex(database.reader).index);
  } catch (error) {
    if (error instanceof BoltDamagedError) return 0;
    throw error;
  }
}

/** Before a database is made where there is none: behind a snapshot the log alone does not bring it back. Rejects with BootstrapError. */
export async function requireDatabase(fileSystem: FileSystem, dirs: DataDir, snapshotIndex: number): Promise<void> {
  if (snapshotIndex === 0) return;
  const found = await fileSystem.stat(dirs.db);
  if (found === undefined || found.size === 0) throw databaseMissing(dirs);
}

function databaseMissing(dirs: DataDir): BootstrapError {
  // etcd's guide to corrupt data says to move the folder away and start: that works only before the first snapshot.
  return damagedAtStart(
    `database file (${dirs.db}) of the backend is missing: put it back, or remove this member from the cluster, empty ${dirs.root} and add it again`,
    { part: "database", path: dirs.db },
  );
}

/** --bootstrap-defrag-threshold-megabytes (etcd server/etcdserver/bootstrap.go, maybeDefragBackend). */
export async function defragmentAtStart(
  { backend }: OpenDatabase,
  thresholdMegabytes: number,
  logger: Logger,
): Promise<void> {
  if (thresholdMegabytes === 0) return;
  const thresholdBytes = thresholdMegabytes * 1024 * 1024;
  const { sizeBytes, sizeInUseBytes } = backend;
  if (sizeBytes - sizeInUseBytes >= thresholdBytes) {
    try {
      await backend.defragment();
    } catch (error) {
      // DIVERGES: etcd does not start. Nothing has changed yet, as where the disk has no room for the copy.
      if (backend.fatalError !== undefined) throw error;
      logger.warn("the database is not defragmented", { error: String(error) });
    }
    return;
  }
  logger.info("Skipping defragmentation", {
    "current-db-size-bytes": sizeBytes,
    "current-db-size": humanBytes(sizeBytes),
    "current-db-size-in-use-bytes": sizeInUseBytes,
    "current-db-size-in-use": humanBytes(sizeInUseBytes),
    "bootstrap-defrag-threshold-bytes": thresholdBytes,
    "bootstrap-defrag-threshold": humanBytes(thresholdBytes),
  });
}

/** For a member that has found no log. Throws BootstrapError if its database belongs to one in the data directory, which --wal-dir hides. */
export async function requireNoHiddenLog(fileSystem: FileSystem, dirs: DataDir, database: OpenDatabase): Promise<void> {
  const usual = dataDir(dirs.root, "").wal;
  if (database.consistent.index > 0 && (await walExists(fileSystem, usual)))
    throw new BootstrapError(
      `wal: ${dirs.wal}: no segment file, but ${usual} has a log: if it was just restored, move its files there`,
    );
}

/**
 * Throws BootstrapError if the database comes straight from a restore, and --wal-dir names another log than the one
 * that the restore wrote. DIVERGES: etcd applies that log to the restored data, which undoes the restore.
 */
export async function requireRestoredLog(
  { fileSystem, dirs }: Pick<MemberEnvironment, "fileSystem" | "dirs">,
  { consistent }: OpenDatabase,
  snapshotIndex: number,
): Promise<void> {
  // A restore leaves the database and a snapshot record at the same entry of term 1.
  if (consistent.term !== 1 || consistent.index === snapshotIndex) return;
  const usual = dataDir(dirs.root, "").wal;
  if (usual === dirs.wal || !(await walExists(fileSystem, usual))) return;
  const found = await newestSnapshotEntry(fileSystem, usual, consistent);
  if (found.ok && found.snapshot?.index === consistent.index)
    throw new BootstrapError(
      `wal: ${dirs.wal} is from before the restore of ${dirs.root}, and would undo it: ` +
        `move its files aside, and put those of ${usual} there`,
    );
}

/** Throws BootstrapError that names what does not fit, and where. */
export function checkDatabase(
  database: OpenDatabase,
  haveWal: boolean,
  snapshot: { index: number } | undefined,
  dirs: DataDir,
): void {
  const { consistent, backend } = database;
  const path = dirs.db;
  if (!haveWal && consistent.index > 0)
    throw damagedAtStart(
      `wal: ${dirs.wal}: no segment file, but the database (${path}) holds what was in the log up to entry ${consistent.index}`,
      { part: "wal", path: dirs.wal },
    );
  if (haveWal && snapshot !== undefined && consistent.index < snapshot.index) {
    const { damagedMeta } = backend.file;
    // Made a moment ago, in the place of a file that was all zero.
    if (consistent.index === 0 && damagedMeta === undefined && loadMembers(backend).size === 0)
      throw databaseMissing(dirs);
    // etcd's words for the same: no received database of that snapshot lies beside it, or `adoptReceivedDatabase` had taken it.
    const cause =
      damagedMeta === undefined
        ? ": failed to find database snapshot file (snap: snapshot file doesn't exist)"
        : `: its meta page at offset ${damagedMeta.offset} is damaged (${damagedMeta.reason}), and the other one names an older transaction`;
    throw damagedAtStart(
      `database file (${path} index ${consistent.index}) does not match with snapshot (index ${snapshot.index})${cause}`,
      { part: "database", path },
    );
  }
  const valid = validateStorageVersion(backend);
  if (!valid.ok) throw new BootstrapError(`cannot open ${path}: ${valid.reason}`);
}
