/** From a data directory, which may be empty, to the database and the raft that a member goes on with (etcd server/etcdserver/bootstrap.go). */

import { closeAfterFailure } from "../../io/closing.ts";
import { prepareDataDir, removeUnfinished } from "../../storage/data-dir.ts";
import { withLogDamage } from "../damage/start-damage.ts";
import type { MemberEnvironment } from "../member-environment.ts";
import type { MemberNetwork } from "../member-parts.ts";
import { type OpenDatabase, openDatabase } from "../member-state.ts";
import { replayStart } from "../repair/own-log.ts";
import { type BootstrappedRaft, bootstrapNew, bootstrapRestart, newestSnapshot, syncLog } from "./bootstrap.ts";
import {
  adoptReceivedDatabase,
  checkDatabase,
  defragmentAtStart,
  requireDatabase,
  requireNoHiddenLog,
  requireRestoredLog,
} from "./database-file.ts";
import { dataLost, traceOfEarlierRun } from "./earlier-run.ts";

/** Rejects with BootstrapError, or with the typed errors of the storage. `damageOf()` tells whether damage is the cause. */
export async function openDataDir(
  environment: MemberEnvironment,
  network: MemberNetwork,
): Promise<{ database: OpenDatabase; raft: BootstrappedRaft; isRestarted: boolean }> {
  const { config, dirs, fileSystem, logger } = environment;
  const haveWal = await prepareDataDir(fileSystem, dirs, logger);
  const initialCluster = haveWal ? config.initialCluster : await network.verifyFirstStart(config);
  const failOnLog = async (error: unknown): Promise<never> => {
    throw await withLogDamage(error, environment, 0);
  };
  const snapshot = haveWal ? await newestSnapshot(environment).catch(failOnLog) : undefined;
  if (snapshot !== undefined) {
    await adoptReceivedDatabase(environment, snapshot.index, () => syncLog(environment, snapshot).catch(failOnLog));
    await requireDatabase(fileSystem, dirs, snapshot.index);
  }
  // A member that joins gets the data from its cluster.
  const beginsCluster = !haveWal && config.initialClusterState === "new";
  const trace = beginsCluster ? await traceOfEarlierRun(fileSystem, dirs) : undefined;
  const database = await openDatabase(environment, true);
  try {
    await removeUnfinished(fileSystem, dirs);
    await defragmentAtStart(database, config.bootstrapDefragThresholdMegabytes, logger);
    if (haveWal) await requireRestoredLog(environment, database, snapshot?.index ?? 0);
    else await requireNoHiddenLog(fileSystem, dirs, database);
    const start = snapshot && (await replayStart(environment, snapshot, database));
    checkDatabase(database, haveWal, start, dirs);
    if (trace !== undefined) throw dataLost(dirs, trace);
    const raft = haveWal
      ? await bootstrapRestart(environment, start, database)
      : await bootstrapNew({ ...environment, config: { ...config, initialCluster } }, network);
    return { database, raft, isRestarted: haveWal };
  } catch (error) {
    await closeAfterFailure(database.backend);
    throw haveWal ? await withLogDamage(error, environment, database.consistent.index) : error;
  }
}
