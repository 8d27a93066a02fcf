/**
 * Chooses the initial data of a new cluster: a backup if there is one, otherwise --initial-cluster-from-snapshot,
 * otherwise no data. A "restore point" is the string that names the chosen backup state or snapshot file.
 *
 * A snapshot file may start only one cluster. The marker file `SNAPSHOT.restored` records that it was used, and
 * outlives the members' volumes. Without the marker, losing the volumes would silently roll the cluster back to the
 * snapshot.
 */

import { resolve } from "node:path";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { type Step, withLead } from "../../base/remedy/problem.ts";
import { checkVolume, restoreBackup } from "../../base/remedy/procedures.ts";
import { changing } from "../../base/text/printed-command.ts";
import { BootstrapError, StartRefusal } from "../../etcd/disk/bootstrap-error.ts";
import { readSmallFile, writeSmallFile } from "../../etcd/disk/small-file.ts";
import { backupPlace, memberPlace } from "../../etcd/member/config/member-place.ts";
import type { BootstrapProposal } from "../../recovery/rules/markers.ts";
import type { JoinArchive, JoinEnvironment } from "./join-environment.ts";

function restoreSteps({ config }: JoinEnvironment): Step[] {
  return restoreBackup({ member: memberPlace(config), backup: backupPlace(config) });
}

/** True if a restore point names a snapshot file (`sha256:DIGEST/UNIX_MS`), not a state in the backup archive. */
function isSnapshotPoint(point: string): boolean {
  return point.startsWith("sha256:");
}

function digestIn(point: string): string {
  return point.split("/")[0]!;
}

export function sourceOf({ archive, snapshot }: JoinEnvironment, point: string): Omit<JoinArchive, "isEmpty"> {
  const source = isSnapshotPoint(point) ? snapshot : archive;
  if (source !== undefined) return source;
  throw new BootstrapError(
    isSnapshotPoint(point)
      ? "the new cluster starts from a snapshot, but --initial-cluster-from-snapshot is not set"
      : "the new cluster starts from a backup, but --backup-url is not set",
  );
}

/**
 * Returns the restore point to propose to the other initial members, or "" for an empty cluster. Rejects with
 * BootstrapError.
 */
export async function firstPoint(environment: JoinEnvironment): Promise<string> {
  return (await hasBackup(environment)) ? environment.archive!.newestPoint() : snapshotPoint(environment);
}

/**
 * Rejects with BootstrapError unless this member would start from the same source (backup, snapshot file or none) as
 * the proposed `point`.
 */
export async function requireSameSource(environment: JoinEnvironment, point: string): Promise<void> {
  const isBackup = point !== "" && !isSnapshotPoint(point);
  if ((await hasBackup(environment)) !== isBackup)
    throw new StartRefusal("only some initial members see a backup", [
      { text: "Give all of them one shared archive at --backup-url." },
      ...withLead("Otherwise", restoreSteps(environment)),
    ]);
  if (!isBackup && digestIn(await snapshotPoint(environment)) !== digestIn(point))
    throw new BootstrapError("all initial members must have the same file at --initial-cluster-from-snapshot");
}

/** Writes an initial member's data directory from the restore point that all initial members have agreed on. */
export async function restoreFirstState(environment: JoinEnvironment, proposal: BootstrapProposal): Promise<void> {
  const point = proposal.restorePoint;
  const source = sourceOf(environment, point);
  environment.logger.warn(`starting a new cluster from the ${isSnapshotPoint(point) ? "snapshot" : "backup"}`, {
    reason: "every initial member has confirmed that it is empty",
    "restore-point": point,
  });
  await source.restore(point, proposal.token);
}

/** Writes the marker `SNAPSHOT.restored`. Call it before the member first runs. Rejects with BootstrapError. */
export async function markSnapshotUsed(environment: JoinEnvironment, proposal: BootstrapProposal): Promise<void> {
  const point = proposal.restorePoint;
  if (!isSnapshotPoint(point) || environment.snapshot === undefined || (await isUsed(environment, point))) return;
  await writeSmallFile(environment.fileSystem, markPath(environment), digestIn(point)).catch((cause: unknown) => {
    const reason = `its directory must be writable, to record that the snapshot was used: ${reasonOf(cause)}`;
    throw new BootstrapError(`--initial-cluster-from-snapshot: ${reason}`, { cause });
  });
}

async function hasBackup(environment: JoinEnvironment): Promise<boolean> {
  const { config, archive, snapshot, logger } = environment;
  if (archive === undefined || (await archive.isEmpty())) return false;
  if (!config.initialClusterFromBackup)
    throw new StartRefusal("all initial members are empty, but --backup-url holds a backup", [
      ...withLead("If their data is lost,", restoreSteps(environment)),
      {
        text: "If they share the archive, you can instead add --initial-cluster-from-backup, and --backup-identity-file if it is encrypted.",
      },
      {
        text: `Or use another --backup-url to start ${snapshot === undefined ? "an empty cluster" : "from the snapshot"}.`,
      },
    ]);
  if (snapshot !== undefined)
    logger.warn("ignoring --initial-cluster-from-snapshot", { reason: "--backup-url holds a backup" });
  return true;
}

async function snapshotPoint(environment: JoinEnvironment): Promise<string> {
  if (environment.snapshot === undefined) return "";
  const point = await environment.snapshot.newestPoint();
  if (!(await isUsed(environment, point))) return point;
  throw new StartRefusal(
    "all initial members are empty, but a cluster has already started from --initial-cluster-from-snapshot",
    [
      ...checkVolume("--data-dir"),
      {
        text: "To go back to the snapshot and lose all later writes, run:",
        command: changing`rm ${markPath(environment)}`,
      },
    ],
  );
}

async function isUsed(environment: JoinEnvironment, point: string): Promise<boolean> {
  const mark = await readSmallFile(environment.fileSystem, markPath(environment));
  // A damaged marker counts as "used". Only an intact marker that names a different snapshot does not.
  return mark !== undefined && (mark === digestIn(point) || !/^sha256:[0-9a-f]{64}$/.test(mark));
}

function markPath({ config }: JoinEnvironment): string {
  return `${resolve(config.initialClusterFromSnapshot)}.restored`;
}
