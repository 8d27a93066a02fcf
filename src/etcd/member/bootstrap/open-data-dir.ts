/**
 * Opens the database and the WAL, after the startup checks have decided how the member starts (etcd
 * server/etcdserver/bootstrap.go).
 */

import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { closeAfterFailure, withClosing } from "../../../base/io/closing.ts";
import type { FileSystem } from "../../../base/io/file-system.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { humanBytes } from "../../../base/text/human-bytes.ts";
import { BoltLockedError } from "../../disk/bolt/errors.ts";
import { type DataDir, prepareDataDir, removeUnfinished } from "../../disk/data-dir.ts";
import type { MemberEnvironment } from "../member-environment.ts";
import type { MemberNetwork } from "../member-parts.ts";
import { type OpenDatabase, openDatabase } from "../member-state.ts";
import { type BootstrappedRaft, bootstrapNew, bootstrapRestart, type StoredData, syncLog } from "./bootstrap.ts";
import { isFarBehind, replayAhead } from "./long-log.ts";

/** Rejects with BootstrapError, or with one of the storage layer's typed errors. */
export async function openDataDir(
  environment: MemberEnvironment,
  network: MemberNetwork,
  stored: StoredData | undefined,
): Promise<{ database: OpenDatabase; raft: BootstrappedRaft }> {
  const { config, dirs, fileSystem, logger } = environment;
  await prepareDataDir(fileSystem, dirs, logger, stored !== undefined);
  const initialCluster = stored === undefined ? await network.verifyFirstStart(config) : config.initialCluster;
  if (stored?.receivedPath !== undefined) await adoptReceivedDatabase(environment, stored.receivedPath, stored.log);
  if (stored !== undefined && isFarBehind(stored.log, stored.applied, config)) {
    // Fsync the WAL first, or a power failure could leave the database ahead of the WAL.
    await syncLog(environment, stored.log);
    await replayAhead(environment, stored.log);
  }
  const database = await openDatabase(environment, true);
  try {
    await removeUnfinished(fileSystem, dirs);
    await defragmentAtStart(database, config.bootstrapDefragThresholdMegabytes, logger);
    const raft =
      stored === undefined
        ? await bootstrapNew({ ...environment, config: { ...config, initialCluster } }, network)
        : await bootstrapRestart(environment, stored, database);
    return { database, raft };
  } catch (error) {
    await closeAfterFailure(database.backend);
    throw error;
  }
}

/** Replaces the member's database file with the one that came with a snapshot. */
export async function installReceivedDatabase(fileSystem: FileSystem, dirs: DataDir, path: string): Promise<void> {
  await fileSystem.rename(path, dirs.db);
  await fileSystem.syncDirectory(dirs.snap);
}

async function adoptReceivedDatabase(
  environment: MemberEnvironment,
  path: string,
  log: StoredData["log"],
): Promise<void> {
  const { fileSystem, dirs, logger } = environment;
  const present = await fileSystem.open(dirs.db, "write");
  await withClosing(present, async () => {
    // If the database is locked, another process runs a member in this directory, and is about to install the snapshot
    // itself.
    if (!(await present.lock())) throw new BoltLockedError(dirs.db);
    // A killed member may not have fsynced the snapshot's WAL record. If that record were lost, there would be a gap
    // between the WAL and the newer database.
    await syncLog(environment, log);
    await installReceivedDatabase(fileSystem, dirs, path);
    logger.info("Recovering from snapshot backend", { path, "snapshot-index": log.start.index });
  });
}

/**
 * Defragments the database if that frees at least --bootstrap-defrag-threshold-megabytes (etcd
 * server/etcdserver/bootstrap.go, maybeDefragBackend).
 */
async function defragmentAtStart({ backend }: OpenDatabase, thresholdMegabytes: number, logger: Logger): Promise<void> {
  if (thresholdMegabytes === 0) return;
  const thresholdBytes = thresholdMegabytes * 1024 * 1024;
  const { sizeBytes, sizeInUseBytes } = backend;
  if (sizeBytes - sizeInUseBytes >= thresholdBytes) {
    try {
      await backend.defragment();
    } catch (error) {
      // DIVERGES: etcd fails to start. Here the start continues if the database is unchanged, for example because the
      // disk had no space for the copy.
      if (backend.fatalError !== undefined) throw error;
      logger.warn("the database is not defragmented", { error: reasonOf(error) });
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
