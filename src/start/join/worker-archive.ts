/**
 * Gives a new cluster's first start access to the archive at --backup-url, or to a snapshot file. Each request runs in
 * its own backup worker thread.
 */
import { rm, rmdir } from "node:fs/promises";
import { dirname } from "node:path";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { urlTexts } from "../../base/go/go-url.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import { dataDir as layoutOf } from "../../etcd/disk/data-dir.ts";
import { parseArchiveUrl } from "../../etcd/member/config/archive-url.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import { urlsMapText } from "../../etcd/state/membership/member-urls.ts";
import type { FirstStartRequest, PointWithWarnings } from "../../recovery/backup/restore/first-start.ts";
import { callWorker } from "../../recovery/backup/writer/worker-writer.ts";
import { asidePath } from "../../recovery/markers/set-aside.ts";
import type { JoinArchive } from "./join-environment.ts";
import { installRestored } from "./own-restore.ts";

export function workerArchive(config: MemberConfig, platform: Platform): JoinArchive {
  return workerSource(config, platform, { method: "firstStart", flag: "--backup-url", url: config.backupUrl });
}

export function workerSnapshot(config: MemberConfig, platform: Platform): Omit<JoinArchive, "isEmpty"> {
  const url = config.initialClusterFromSnapshot;
  return workerSource(config, platform, { method: "snapshotStart", flag: "--initial-cluster-from-snapshot", url });
}

/**
 * Warns if the backup directory is missing. That counts as an empty archive, because a first start creates the
 * directory, but the cause may be an unmounted volume.
 */
export async function warnOfMissingDirectory(
  { backupUrl }: MemberConfig,
  { fileSystem, logger }: Pick<Platform, "fileSystem" | "logger">,
): Promise<void> {
  const parsed = parseArchiveUrl(backupUrl);
  if (!parsed.ok || parsed.location.kind !== "file") return;
  const { path } = parsed.location;
  if ((await fileSystem.stat(path)) === undefined)
    logger.warn("the backup directory does not exist, so the cluster starts empty; is its volume mounted?", { path });
}

function workerSource(
  config: MemberConfig,
  { fileSystem, logger }: Platform,
  { method, flag, url }: { method: "firstStart" | "snapshotStart"; flag: string; url: string },
): JoinArchive {
  const { name, dataDir, walDir, backupIdentityFile } = config;
  const request = <T>(message: FirstStartRequest): Promise<T> =>
    callWorker<T>(url, method, message).catch((cause: unknown) => {
      throw new BootstrapError(`cannot start a new cluster: ${flag}: ${reasonOf(cause)}`, { cause });
    });
  const requestPoint = async (message: FirstStartRequest): Promise<string> => {
    const { point, warnings } = await request<PointWithWarnings>(message);
    for (const warning of warnings) logger.warn(...warning);
    return point;
  };
  return {
    async isEmpty() {
      const isEmpty = await request<boolean>({ kind: "isEmpty" });
      if (isEmpty && config.initialClusterFromBackup && config.initialClusterFromSnapshot === "")
        logger.warn("there is no backup to restore, so the cluster starts empty; is the backup's volume mounted?", {
          "backup-url": config.backupUrl,
        });
      else if (isEmpty) await warnOfMissingDirectory(config, { fileSystem, logger });
      return isEmpty;
    },
    newestPoint: () => requestPoint({ kind: "newestPoint" }),
    async restore(point, initialClusterToken) {
      const cluster = { initialCluster: urlsMapText(config.initialCluster), initialClusterToken };
      const member = { name, dataDir, walDir, peerURLs: urlTexts(config.advertisePeerUrls), ...cluster };
      const identityFiles = backupIdentityFile === "" ? [] : [backupIdentityFile];
      const restore = (dirs: RestoreDirs): Promise<string> =>
        requestPoint({ kind: "restore", point, identityFiles, member: { ...member, ...dirs } });
      await restoreThroughStaging(fileSystem, config, restore);
    },
  };
}

type RestoreDirs = Pick<MemberConfig, "dataDir" | "walDir">;

async function restoreThroughStaging(
  fileSystem: FileSystem,
  own: RestoreDirs,
  restore: (dirs: RestoreDirs) => Promise<unknown>,
): Promise<void> {
  const walDir = own.walDir === "" ? "" : asidePath(own.walDir, "restoring-wal");
  const staged = { dataDir: asidePath(own.dataDir, "restoring"), walDir };
  const discard = async (): Promise<void> => {
    for (const path of Object.values(staged).filter((each) => each !== "")) {
      await rm(path, { recursive: true, force: true });
      // This fails, as it should, if the member has data in `set-aside`.
      await rmdir(dirname(path)).catch(() => undefined);
    }
  };
  await discard();
  try {
    await restore(staged);
    const [dirs, stagedDirs] = [own, staged].map((each) => layoutOf(each.dataDir, each.walDir));
    await installRestored({ fileSystem, dirs: dirs! }, stagedDirs!);
  } finally {
    await discard();
  }
}
