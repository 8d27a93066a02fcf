/**
 * Serves the requests of a new cluster's first start from a snapshot file (--initial-cluster-from-snapshot). It runs in
 * the backup worker thread, and is not part of the server's bundle.
 */
import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { type Logger, SILENT_LOGGER } from "../../../base/io/logger.ts";
import { NodeClock } from "../../../base/io/node/clock.ts";
import { readErrorText } from "../../../base/io/node/file-error.ts";
import { NodeFileSystem } from "../../../base/io/node/file-system.ts";
import type { FirstStartRequest, LoggedWarning, PointWithWarnings } from "./first-start.ts";
import { restoreSnapshot } from "./snapshot-source.ts";

/**
 * The "restore point", which the initial members agree on before they restore, is `sha256:DIGEST/UNIX_MS`. So they all
 * restore the same bytes, and take their revision from the proposer's clock.
 */
export async function serveSnapshotStart(path: string, request: FirstStartRequest): Promise<PointWithWarnings> {
  const digest = await digestOf(path);
  const clock = new NodeClock();
  const warnings: LoggedWarning[] = [];
  if (request.kind !== "restore") return { point: `${digest}/${Math.floor(clock.wallNow())}`, warnings };
  const [agreed, timeMs = "0"] = request.point.split("/");
  if (digest !== agreed) throw new ToolError(`${path} has changed since the members agreed on it`);
  const logger: Logger = { ...SILENT_LOGGER, warn: (...warning) => void warnings.push(warning) };
  await restoreSnapshot(
    { fileSystem: new NodeFileSystem(), clock, logger, resolve: async () => undefined },
    { ...request.member, snapshotPath: path, revisionBump: undefined },
    { agreedMs: Number(timeMs) },
  );
  return { point: request.point, warnings };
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
