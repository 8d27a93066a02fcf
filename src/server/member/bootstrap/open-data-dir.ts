/** Opens the database and the WAL for a start that has been decided (etcd server/etcdserver/bootstrap.go). */

import { humanBytes } from "../../../base/text/human-bytes.ts";
import { closeAfterFailure, withClosing } from "../../../io/closing.ts";
import type { FileSystem } from "../../../io/file-system.ts";
import type { Logger } from "../../../io/logger.ts";
import { BoltLockedError } from "../../../storage/bolt/errors.ts";
import { type DataDir, prepareDataDir, removeUnfinished } from "../../../storage/data-dir.ts";
import type { MemberEnvironment } from "../member-environment.ts";
import type { MemberNetwork } from "../member-parts.ts";
import { type OpenDatabase, openDatabase } from "../member-state.ts";
import { type BootstrappedRaft, bootstrapNew, bootstrapRestart, type StoredData, syncLog } from "./bootstrap.ts";
import { isFarBehind, replayAhead } from "./long-log.ts";

/** Rejects with BootstrapError, or with the typed errors of the storage. */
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
    // Otherwise a power failure could leave the database ahead of its log.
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

/** The database that came with a snapshot takes the place of the present one. */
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
    // Else the member that runs here is about to install it.
    if (!(await present.lock({ flockOnly: true }))) throw new BoltLockedError(dirs.db);
    // A killed member may not have synced the snapshot's record. Without it, the newer database would leave a gap.
    await syncLog(environment, log);
    await installReceivedDatabase(fileSystem, dirs, path);
    logger.info("recovered v3 backend from a received snapshot", { path, "snapshot-index": log.start.index });
  });
}

/** --bootstrap-defrag-threshold-megabytes (etcd server/etcdserver/bootstrap.go, maybeDefragBackend). */
async function defragmentAtStart({ backend }: OpenDatabase, thresholdMegabytes: number, logger: Logger): Promise<void> {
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
