/** Asks the backup archive whether a starting member is empty beside a backup, or older than its backup. */
import { resolve } from "node:path";
import { reasonOf } from "../base/errors/failure-reason.ts";
import { BootstrapError } from "../etcd/disk/bootstrap-error.ts";
import type { MemberConfig } from "../etcd/member/config/member-config.ts";
import { parseOrigin } from "../recovery/backup/lineage/origin.ts";
import type { BackupLead } from "../recovery/backup/repair/backup-lead.ts";
import type { Facts } from "../recovery/rules/facts.ts";
import { RESTORE_TERM } from "../recovery/rules/findings.ts";
import { warnOfMissingDirectory } from "./join/worker-archive.ts";
import type { RepairArchive, RepairEnvironment } from "./repair/repair-environment.ts";

const EMPTY_START =
  "To start an empty cluster, use another --backup-url, or start once with --backup-refuse-empty-start=false.";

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
 * A member without data must not found a new cluster if a backup exists. Returns the error text, or undefined if the
 * cluster may be founded. Creates no files, so that the suggested restore command finds the data directory empty.
 */
export async function emptyStartRefusal(environment: RepairEnvironment): Promise<string | undefined> {
  const { config, backup } = environment;
  if (backup === undefined || !config.backupRefuseEmptyStart) return undefined;
  const advice = await restoreAdvice(config, backup);
  if (advice === undefined) {
    await warnOfMissingDirectory(config, environment);
    return undefined;
  }
  return (
    `${config.dataDir} has no data, but --backup-url holds a backup. Check that the volume is mounted. ${EMPTY_START} ` +
    "If its cluster has other members, restoring this one alone splits it: while they have a quorum, start it with " +
    `--join=THEIR_CLIENT_URLS and --join-replace instead. ${advice}`
  );
}

async function restoreAdvice(config: MemberConfig, backup: RepairArchive): Promise<string | undefined> {
  const { name, walDir } = config;
  const flags = [
    `--member=${name}`,
    `--data-dir=${resolve(config.dataDir)}`,
    ...(walDir === "" ? [] : [`--wal-dir=${resolve(walDir)}`]),
  ];
  return await backup.restoreAdvice(flags).catch((cause: unknown) => {
    const reason = `--backup-url cannot be checked for a backup: ${reasonOf(cause)}`;
    throw new BootstrapError(`${config.dataDir} has no data, and ${reason}. ${EMPTY_START}`, { cause });
  });
}
