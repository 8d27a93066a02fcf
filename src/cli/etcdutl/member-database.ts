/** Opens the database of a stopped member for writing. */

import { ToolError } from "../../base/errors/tool-error.ts";
import { withClosing } from "../../base/io/closing.ts";
import { BoltBackend } from "../../etcd/disk/bolt/backend.ts";
import { wasNeverCreated } from "../../etcd/disk/bolt/database-path.ts";
import { databasePath } from "../../etcd/disk/data-dir.ts";
import { type ToolEnvironment, withLockWait, withOpenErrors } from "../../etcd/disk/tool-environment.ts";
import { keepingOwner } from "../../recovery/offline/ownership.ts";
import { startObstacles } from "../../recovery/offline/start-obstacles.ts";

const CACHE_BYTES = 64 << 20;

/**
 * Opens the database, calls `use` and closes it. Throws ToolError if the file is damaged, or is still locked after
 * `lockTimeoutMs` (0 waits forever).
 */
export async function withDatabase(
  environment: ToolEnvironment,
  dataDir: string,
  lockTimeoutMs: number,
  use: (backend: BoltBackend) => Promise<void>,
): Promise<void> {
  const { fileSystem, clock, logger } = environment;
  const options = { fileSystem, clock, logger, path: databasePath(dataDir), cacheBytes: CACHE_BYTES };
  const open = async (): Promise<BoltBackend> => {
    const file = await fileSystem.open(options.path, "write");
    // DIVERGES: etcdutl creates a database without keys in such a file, which hides the loss (ADR 0071). A locked one
    // belongs to a member that has not committed yet.
    if (await withClosing(file, async () => (await wasNeverCreated(file)) && (await file.lock())))
      throw new ToolError(`${options.path} holds no data`);
    return await BoltBackend.open(options);
  };
  await keepingOwner(environment, options.path, async () => {
    const backend = await withOpenErrors(withLockWait(clock, lockTimeoutMs, open));
    await withClosing(backend, async () => {
      await use(backend);
      for (const obstacle of startObstacles(backend)) logger.warn(obstacle);
    });
  });
}
