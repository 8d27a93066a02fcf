/** Checks a backup against its live cluster: the archive has the cluster's writes, and restores the cluster's data. */

import { ToolError } from "../../../base/errors/tool-error.ts";
import { type Clock, sleep } from "../../../base/io/clock.ts";
import { EtcdError } from "../../../client/errors.ts";
import type { EtcdClient } from "../../../client/etcd-client.ts";
import type { Archive } from "../../../recovery/backup/archive/archive.ts";
import { type History, listEnds } from "../../../recovery/backup/archive/catalog.ts";
import type { Point } from "../../../recovery/backup/archive/object-names.ts";
import { pointText } from "../../../recovery/backup/moment.ts";
import type { ProgressOptions } from "../../../recovery/backup/restore/log-replay.ts";
import { currentHistory } from "../archive-times.ts";
import { undefinedOnError } from "../source/scan.ts";
import { type Comparison, compareWithCluster } from "./comparison.ts";
import type { TrialRestore } from "./trial-restore.ts";

const POLL_MS = 250;
/** How often to replay on to the cluster's revision, if a compaction overtakes the comparison each time. */
const CATCH_UPS_MAX = 3;

export interface CheckOptions extends ProgressOptions {
  readonly clock: Clock;
  readonly archive: Archive;
  readonly client: EtcdClient;
  /** How long a write may take to reach the archive. */
  readonly uploadWaitMs: number;
}

/** How far the archive has followed the cluster. */
export interface Uploads {
  /** The backup history that the cluster writes to. */
  readonly history: History;
  /** Its newest restorable state. */
  readonly end: Point;
  /** The cluster's revision when the wait began. */
  readonly revision: number;
  /** True if the archive has reached that position, with whatever data. Undefined for snapshots, which follow none. */
  readonly isComplete: boolean | undefined;
}

/**
 * Notes the cluster's position, and waits for a continuous backup to reach it. Later writes do not prolong the wait.
 * Rejects with EtcdError, or with ToolError if the archive has no backup of this cluster.
 */
export async function awaitUploads(options: CheckOptions): Promise<Uploads> {
  const { clock, archive, client, uploadWaitMs, onProgress } = options;
  const { header } = await client.range("\0", { keysOnly: true });
  const { revision, clusterId } = header;
  // Changes to users, roles and leases make no revision, so only the Raft index shows them.
  const status = await undefinedOnError("PermissionDenied", client.maintenance.status());
  const index = status?.raftAppliedIndex ?? 0;
  for (const deadlineMs = clock.now() + uploadWaitMs; ; await sleep(clock, POLL_MS)) {
    const { histories, lineage } = await listEnds(archive);
    if (!histories.some((each) => BigInt(`0x${each.clusterId}`) === clusterId))
      throw new ToolError(
        `the endpoints belong to cluster ${clusterId.toString(16)}, of which the archive has no backup`,
      );
    // The archive may have passed `header` by now. The comparison notices one that is ahead of the cluster.
    const { id } = currentHistory(lineage, { ...header, revision: Number.POSITIVE_INFINITY });
    const history = histories.find((each) => each.id === id)!;
    const end = history.periods.at(-1)?.to;
    if (end === undefined) throw new ToolError(`the cluster's backup history ${id} has no complete base`);
    const isComplete = history.kind === "log" ? end.revision >= revision && end.index >= index : undefined;
    if (isComplete !== false || clock.now() >= deadlineMs) return { history, end, revision, isComplete };
    onProgress?.(`waiting for the upload of revision ${revision}`);
  }
}

export function missingWritesText({ end, revision }: Uploads, uploadWaitMs: number): string {
  const missing =
    end.revision < revision ? `the writes up to revision ${revision}` : "later log entries, such as changes to users";
  return `the backup ends at ${pointText(end)}, and after ${uploadWaitMs / 1000} s still lacks ${missing}`;
}

/**
 * Compares the trial restore with the cluster. If the cluster has compacted the restored revision, the archived log is
 * applied on top of the restored state, and the result is compared. Rejects with ToolError or EtcdError.
 */
export async function compareTrial(trial: TrialRestore, uploads: Uploads, options: CheckOptions): Promise<Comparison> {
  const { database, restored } = trial;
  if (restored.clusterId !== uploads.history.clusterId)
    throw new ToolError(`the restored state is of cluster ${restored.clusterId}, not of ${uploads.history.clusterId}`);
  for (let catchUps = 0; ; catchUps++) {
    try {
      return await compareWithCluster(database, options.client);
    } catch (error) {
      if (!(error instanceof EtcdError)) throw error;
      if (error.kind === "FutureRev")
        throw new ToolError(`it has not reached the backup's revision ${database.revision}, so it may have lost data`);
      if (error.kind !== "Compacted") throw error;
    }
    const compacted = `it has compacted revision ${database.revision}`;
    if (uploads.history.kind !== "log")
      throw new ToolError(`${compacted}; a snapshot can be compared only until the next compaction`);
    const { history, end } = await awaitUploads(options);
    const isContinued = history.id === restored.history && history.end.index > database.index;
    if (!isContinued || catchUps === CATCH_UPS_MAX)
      throw new ToolError(`${compacted}, and the restored backup history reaches no revision that it still has`);
    await trial.replayTo(end);
  }
}
