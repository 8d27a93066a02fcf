/** --backup-refuse-empty-start: a member that has lost its data does not found a new cluster beside its backup. */
import { resolve } from "node:path";
import type { FirstStartRequest } from "../../backup/restore/first-start.ts";
import { callWorker } from "../../backup/writer/worker-writer.ts";
import { reasonOf } from "../../base/errors/failure-reason.ts";
import { BootstrapError } from "../../storage/bootstrap-error.ts";
import type { JoinEnvironment } from "../cluster/join/join-environment.ts";
import { warnOfMissingDirectory } from "../cluster/join/worker-archive.ts";
import type { MemberConfig } from "../config/member-config.ts";

/**
 * Undefined if a cluster may be founded. Nothing is created, so the printed restore finds the data directory vacant.
 */
export async function emptyStartRefusal(environment: JoinEnvironment): Promise<string | undefined> {
  const { config } = environment;
  const advice = await restoreAdvice(config);
  if (advice === undefined) {
    await warnOfMissingDirectory(config, environment);
    return undefined;
  }
  return (
    `${config.dataDir} has no data, but --backup-url holds a backup, and --backup-refuse-empty-start is set. ` +
    "Check that the volume is mounted. To start an empty cluster, use another --backup-url or switch that flag off. " +
    "If its cluster has other members, restoring this one alone splits it: while they have a quorum, start it with " +
    "--join=THEIR_CLIENT_URLS and --join-replace instead. " +
    advice
  );
}

async function restoreAdvice(config: MemberConfig): Promise<string | undefined> {
  const { name, walDir, backupUrl, backupIdentityFile } = config;
  const flags = [
    `--member=${name}`,
    `--data-dir=${resolve(config.dataDir)}`,
    ...(walDir === "" ? [] : [`--wal-dir=${resolve(walDir)}`]),
  ];
  const request: FirstStartRequest = { kind: "advice", flags, identityFile: backupIdentityFile };
  return await callWorker<string | undefined>(backupUrl, "firstStart", request).catch((cause: unknown) => {
    const reason = `--backup-url cannot be checked for a backup: ${reasonOf(cause)}`;
    throw new BootstrapError(`--backup-refuse-empty-start is set, and ${reason}`, { cause });
  });
}
