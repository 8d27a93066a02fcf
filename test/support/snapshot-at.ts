/** Plans a restore and writes its snapshot file, in one call. */

import type { ToolEnvironment } from "../../src/etcd/disk/tool-environment.ts";
import type { Archive } from "../../src/recovery/backup/archive/archive.ts";
import { listAndPlan, type RestoreTarget } from "../../src/recovery/backup/restore/restore-plan.ts";
import { type Reached, type SnapshotOptions, writeSnapshot } from "../../src/recovery/backup/restore/snapshot-at.ts";

export async function snapshotAt(
  environment: ToolEnvironment,
  archive: Archive,
  target: RestoreTarget,
  path: string,
  options: SnapshotOptions = {},
): Promise<Reached> {
  const plan = await listAndPlan(archive, target, options.onProgress);
  return await writeSnapshot(environment, archive, plan, path, options);
}
