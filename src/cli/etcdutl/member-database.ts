/** The database of a stopped member, opened for writing. */

import { withClosing } from "../../io/closing.ts";
import { keepingOwner } from "../../offline/ownership.ts";
import { startObstacles } from "../../offline/start-obstacles.ts";
import { type ToolEnvironment, withLockWait, withOpenErrors } from "../../offline/tool-environment.ts";
import { BoltBackend } from "../../storage/bolt/backend.ts";
import { databasePath } from "../../storage/data-dir.ts";

const CACHE_BYTES = 64 << 20;

/** Throws ToolError when the file is damaged, or still locked after `lockTimeoutMs` (0: waits without end). */
export async function withDatabase(
  environment: ToolEnvironment,
  dataDir: string,
  lockTimeoutMs: number,
  use: (backend: BoltBackend) => Promise<void>,
): Promise<void> {
  const { fileSystem, clock, logger } = environment;
  const options = { fileSystem, clock, logger, path: databasePath(dataDir), cacheBytes: CACHE_BYTES };
  await keepingOwner(environment, options.path, async () => {
    const backend = await withOpenErrors(withLockWait(clock, lockTimeoutMs, () => BoltBackend.open(options)));
    await withClosing(backend, async () => {
      await use(backend);
      for (const obstacle of startObstacles(backend)) logger.warn(obstacle);
    });
  });
}
