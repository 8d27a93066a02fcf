/**
 * Gives a new cluster's first start access to the archive at --backup-url, or to a snapshot file. Each request runs in
 * its own backup worker thread.
 */
import { rm, rmdir } from "node:fs/promises";
import type { FirstStartRequest, PointWithWarnings } from "../../../backup/restore/first-start.ts";
import { parseArchiveUrl } from "../../../backup/store/archive-url.ts";
import { callWorker } from "../../../backup/writer/worker-writer.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { urlTexts } from "../../../base/go/go-url.ts";
import { urlsMapText } from "../../../core/membership/member-urls.ts";
import { removeFilesNamed } from "../../../io/discard.ts";
import type { FileSystem } from "../../../io/file-system.ts";
import { BootstrapError } from "../../../storage/bootstrap-error.ts";
import { makeDurableDirectory, RESTORE_MARK } from "../../../storage/data-dir.ts";
import { asidePath } from "../../../storage/set-aside.ts";
import type { MemberConfig } from "../../config/member-config.ts";
import type { Platform } from "../../member/member-environment.ts";
import type { JoinArchive } from "./join-environment.ts";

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
  const discardRestore = async (): Promise<void> => {
    if (walDir !== "" && (await fileSystem.stat(walDir)) !== undefined)
      await removeFilesNamed(fileSystem, walDir, (file) => /\.(wal|tmp)$/.test(file));
    // Remove the file that marks an unfinished restore last, so that the next start repeats an interrupted cleanup.
    for (const entry of ["member", "restore.db", RESTORE_MARK])
      await rm(`${dataDir}/${entry}`, { recursive: true, force: true });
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
    discardRestore,
    async restore(point, initialClusterToken) {
      // Remove the empty directories that the search for a cluster has created, because a restore requires that they do
      // not exist. Any files that were put there meanwhile are kept, and the restore fails with an error that names
      // them.
      for (const entry of ["member/snap", "member"]) await rmdir(`${dataDir}/${entry}`).catch(() => undefined);
      const cluster = { initialCluster: urlsMapText(config.initialCluster), initialClusterToken };
      const member = { name, dataDir, walDir, peerURLs: urlTexts(config.advertisePeerUrls), ...cluster };
      const identityFiles = backupIdentityFile === "" ? [] : [backupIdentityFile];
      const restore = (dirs: RestoreDirs): Promise<string> =>
        requestPoint({ kind: "restore", point, identityFiles, member: { ...member, ...dirs } });
      const hasSetAside = (await fileSystem.stat(asidePath(dataDir))) !== undefined;
      await (hasSetAside ? restoreBesideOldData(fileSystem, config, restore) : restore({ dataDir, walDir }));
    },
  };
}

type RestoreDirs = Pick<MemberConfig, "dataDir" | "walDir">;

/**
 * Restores into a staging folder and moves the result into place. A restore needs empty directories, but the data and
 * WAL directories contain `set-aside`, the folder with the member's old data. The WAL is moved last, because a
 * directory with a WAL counts as an existing member.
 */
async function restoreBesideOldData(
  fileSystem: FileSystem,
  { dataDir, walDir }: RestoreDirs,
  restore: (dirs: RestoreDirs) => Promise<unknown>,
): Promise<void> {
  const stagedData = asidePath(dataDir, "restoring");
  const stagedWal = walDir === "" ? "" : asidePath(walDir, "restoring-wal");
  const discard = async (): Promise<void> => {
    for (const path of [stagedData, stagedWal]) if (path !== "") await rm(path, { recursive: true, force: true });
  };
  await discard();
  await restore({ dataDir: stagedData, walDir: stagedWal });
  await fileSystem.rename(`${stagedData}/member`, `${dataDir}/member`);
  await fileSystem.syncDirectory(dataDir);
  if (walDir !== "") {
    await makeDurableDirectory(fileSystem, walDir);
    for (const name of await fileSystem.list(stagedWal))
      if (name.endsWith(".wal")) await fileSystem.rename(`${stagedWal}/${name}`, `${walDir}/${name}`);
    await fileSystem.syncDirectory(walDir);
  }
  await discard();
}
