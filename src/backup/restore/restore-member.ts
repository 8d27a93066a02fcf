/**
 * Restores one member's data directory from a backup archive.
 *
 * The cluster token is derived from the restored state. Members that restore the same state therefore form one cluster
 * with a new ID, and members that restore different states reject each other instead of diverging silently.
 */
import { rmdir } from "node:fs/promises";
import { joinPath } from "../../io/join-path.ts";
import { type RestoreOptions, restoreDatabase } from "../../offline/snapshot/snapshot-restore.ts";
import type { ToolEnvironment } from "../../offline/tool-environment.ts";
import { RESTORE_MARK } from "../../storage/data-dir.ts";
import type { Archive } from "../archive/archive.ts";
import { sha256 } from "../archive/envelope.ts";
import type { ProgressOptions } from "./log-replay.ts";
import type { RestorePlan } from "./restore-plan.ts";
import { buildDatabase, type Reached } from "./snapshot-at.ts";

export type MemberOptions = Omit<RestoreOptions, "snapshotPath" | "skipHashCheck" | "initialMemoryMapBytes">;

/**
 * Returns the amount that raises the revision to a billion above every archived revision. Rounding keeps the result
 * stable while the old cluster is still writing to the archive.
 */
export function defaultRevisionBump({ highestRevision, point }: RestorePlan): number {
  return Math.ceil(highestRevision / 1e6) * 1e6 + 1e9 - point.revision;
}

/**
 * Restores the planned state. Rejects with ToolError or FileError. If the archive causes the failure, the data
 * directory is left unchanged.
 */
export async function restoreMember(
  environment: ToolEnvironment,
  archive: Archive,
  plan: RestorePlan,
  options: MemberOptions & ProgressOptions & { readonly keepsToken?: boolean },
): Promise<Reached> {
  const { fileSystem } = environment;
  const { dataDir, revisionBump } = options;
  const stop = plan.untilRevision === undefined ? `index ${plan.point.index}` : `revision ${plan.untilRevision}`;
  const restore = {
    ...options,
    initialClusterToken: options.keepsToken
      ? options.initialClusterToken
      : sha256(`${options.initialClusterToken} ${plan.history.id} ${stop} ${revisionBump}`),
    snapshotPath: plan.history.id,
    origin: () => plan.origin,
    skipHashCheck: false,
    initialMemoryMapBytes: 0n,
    revisionBump: 0,
  };
  const isNew = (await fileSystem.stat(dataDir)) === undefined;
  let isBuilding = false;
  let reached: Reached | undefined;
  try {
    await restoreDatabase(environment, restore, async (path) => {
      isBuilding = true;
      reached = await buildDatabase(environment, archive, plan, path, options);
      isBuilding = false;
    });
    return reached!;
  } finally {
    if (isBuilding) await fileSystem.remove(joinPath(dataDir, RESTORE_MARK));
    // Ignore a failure to remove the empty directory: the restore's own error matters more.
    if (isBuilding && isNew) await rmdir(dataDir).catch(() => undefined);
  }
}
