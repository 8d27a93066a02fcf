/**
 * Serves the requests of a new cluster's first start from a snapshot file (--initial-cluster-from-snapshot). It runs in
 * the backup worker thread, and is not part of the server's bundle.
 */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { ToolError } from "../../base/errors/tool-error.ts";
import { type Logger, SILENT_LOGGER } from "../../io/logger.ts";
import { NodeClock } from "../../io/node/clock.ts";
import { readErrorText } from "../../io/node/file-error.ts";
import { NodeFileSystem } from "../../io/node/file-system.ts";
import { restoreSnapshot } from "../../offline/snapshot/snapshot-restore.ts";
import type { FirstStartRequest, LoggedWarning, PointWithWarnings } from "./first-start.ts";

/** The revision is bumped, because clients may have seen revisions later than the snapshot's. */
export const SNAPSHOT_REVISION_BUMP = 1e9;

/**
 * The "restore point", which the initial members agree on before they restore, is the file's SHA-256. So they all
 * restore the same bytes.
 */
export async function serveSnapshotStart(path: string, request: FirstStartRequest): Promise<PointWithWarnings> {
  const point = await digestOf(path);
  const warnings: LoggedWarning[] = [];
  if (request.kind !== "restore") return { point, warnings };
  if (point !== request.point) throw new ToolError(`${path} has changed since the members agreed on it`);
  const logger: Logger = { ...SILENT_LOGGER, warn: (...warning) => void warnings.push(warning) };
  await restoreSnapshot(
    { fileSystem: new NodeFileSystem(), clock: new NodeClock(), logger, resolve: async () => undefined },
    {
      ...request.member,
      snapshotPath: path,
      skipHashCheck: false,
      initialMemoryMapBytes: 0n,
      revisionBump: SNAPSHOT_REVISION_BUMP,
    },
  );
  return { point, warnings };
}

async function digestOf(path: string): Promise<string> {
  const hash = createHash("sha256");
  try {
    for await (const chunk of createReadStream(path)) hash.update(chunk as Buffer);
  } catch (error) {
    throw new ToolError(readErrorText(path, error));
  }
  return `sha256:${hash.digest("hex")}`;
}
