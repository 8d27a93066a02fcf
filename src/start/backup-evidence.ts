/** Asks the backup archive whether a starting member is empty beside a backup, or older than its backup. */

import { reasonOf } from "../base/errors/failure-reason.ts";
import type { Step } from "../base/remedy/problem.ts";
import { BootstrapError } from "../etcd/disk/bootstrap-error.ts";
import { ARCHIVE_PROBLEM, memberPlace } from "../etcd/member/config/member-place.ts";
import { RESTORE_TERM } from "../etcd/state/apply/log-outline.ts";
import { parseOrigin } from "../recovery/backup/lineage/origin.ts";
import type { BackupLead } from "../recovery/backup/repair/backup-lead.ts";
import type { Facts } from "../recovery/rules/facts.ts";
import { warnOfMissingDirectory } from "./join/worker-archive.ts";
import type { RepairEnvironment } from "./repair/repair-environment.ts";

export const EMPTY_START: Step = {
  text: "To start an empty cluster, use another --backup-url, or start once with --backup-refuse-empty-start=false.",
};

/**
 * Returns how far the backup is ahead of the member's WAL, or undefined if it is not. A member with data does not
 * depend on its store, so that is also the result if the store does not respond in time.
 */
export async function findBackupLead(
  { backup, logger }: RepairEnvironment,
  { log, markers }: Facts,
): Promise<BackupLead | undefined> {
  const origin = parseOrigin(markers.origin.value);
  // Restored data is older than the backup on purpose, and a standby takes what it lacks from its source.
  const isRestored =
    origin === undefined ? log.snapshot.term === RESTORE_TERM : !["empty", "history"].includes(origin.kind);
  const isStandby = markers.follow.state === "intact" && markers.follow.value?.phase !== "promoted";
  if (backup === undefined || log.owner === undefined || isRestored || isStandby) return undefined;
  const history = origin?.kind === "history" ? origin.history : undefined;
  const query = { clusterId: log.owner.clusterId.toString(16), history, lastIndex: log.lastIndex };
  return await backup.leadOver(query).catch((error: unknown) => {
    logger.warn("cannot compare the WAL with the backup", { error: reasonOf(error) });
    return undefined;
  });
}

export function leadText({ dirs, log }: Facts, { history, index }: BackupLead): string {
  return Number.isFinite(index)
    ? `wal: ${dirs.wal}: the log ends with entry ${log.lastIndex}, but its backup has entry ${index}`
    : `${dirs.root} is from before a restore, and its backup has gone on in the history ${history}`;
}

/**
 * A member without data must not found a new cluster if a backup exists. Returns the steps that restore it, or
 * undefined if the cluster may be founded. Creates no files, so that the restore finds the data directory empty.
 */
export async function findRestoreSteps(environment: RepairEnvironment): Promise<readonly Step[] | undefined> {
  const { config, backup } = environment;
  if (backup === undefined || !config.backupRefuseEmptyStart) return undefined;
  const steps = await backup.restoreAdvice(memberPlace(config)).catch((cause: unknown) => {
    const reason = `--backup-url cannot be checked for a backup: ${reasonOf(cause)}`;
    throw new BootstrapError(`${config.dataDir} has no data, and ${reason}. ${EMPTY_START.text}`, {
      cause,
      problem: ARCHIVE_PROBLEM,
    });
  });
  if (steps === undefined) await warnOfMissingDirectory(config, environment);
  return steps;
}
