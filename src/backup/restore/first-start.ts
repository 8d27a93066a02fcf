/** The archive's part in --initial-cluster-state=auto. It runs in the backup worker, outside the server's bundle. */
import { type Logger, SILENT_LOGGER } from "../../io/logger.ts";
import { NodeClock } from "../../io/node/clock.ts";
import { NodeFileSystem } from "../../io/node/file-system.ts";
import { isArchiveEmpty } from "../archive/catalog.ts";
import { openArchive } from "../open-archive.ts";
import { newestRestorePoint, restorePoint } from "./restore-point.ts";

export type FirstStartRequest =
  | { readonly kind: "isEmpty" }
  | { readonly kind: "newestPoint" }
  | {
      readonly kind: "restore";
      readonly point: string;
      readonly identityFiles: readonly string[];
      readonly member: Parameters<typeof restorePoint>[3];
    };

export type LoggedWarning = Parameters<Logger["warn"]>;

/** A restore resolves to its warnings. */
export async function serveFirstStart(
  url: string,
  request: FirstStartRequest,
): Promise<boolean | string | LoggedWarning[]> {
  const archive = await openArchive(url, request.kind === "restore" ? request : {});
  try {
    if (request.kind === "isEmpty") return await isArchiveEmpty(archive);
    if (request.kind === "newestPoint") return await newestRestorePoint(archive);
    const warnings: LoggedWarning[] = [];
    const logger: Logger = { ...SILENT_LOGGER, warn: (...warning) => void warnings.push(warning) };
    const environment = {
      fileSystem: new NodeFileSystem(),
      clock: new NodeClock(),
      logger,
      resolve: async () => undefined,
    };
    await restorePoint(environment, archive, request.point, request.member);
    return warnings;
  } finally {
    archive.close();
  }
}
