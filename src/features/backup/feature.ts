/**
 * Continuous backup (--backup-url): ships the Raft log and database snapshots to an archive, whose format is in
 * `recovery/backup`. The storage and encryption libraries are loaded in a worker thread.
 *
 * - A *backup history* is one unbroken run of a cluster in the archive. A restore starts a new one.
 * - A *base* is a database snapshot in it, and a *segment* a run of Raft entries.
 * - An *anchor* is a short hash that identifies a Raft log at an index, and links a segment to the one before it.
 * - A *lineage* is a chain of backup histories, each restored from the previous one. A *head* is one that no other
 *   supersedes.
 * - The *shipper* is the member that currently uploads.
 */

import { reasonOf } from "../../base/errors/failure-reason.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import { ARCHIVE_PROBLEM } from "../../etcd/member/config/member-place.ts";
import type { Feature } from "../../etcd/member/feature.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { Platform } from "../../etcd/member/member-environment.ts";
import { jobGroup } from "../../etcd/member/upkeep/job.ts";
import { startWorkerWriter } from "../../recovery/backup/writer/worker-writer.ts";
import { backupFamilies } from "./backup-families.ts";
import { ContinuousBackup } from "./continuous-backup.ts";
import { endedBackupJob } from "./ended-backup.ts";

/** Rejects with BootstrapError for invalid settings, but not if the store is unreachable. */
export async function backupFeature(member: Member, { machine }: { readonly machine: Platform }): Promise<Feature> {
  const { fileSystem } = machine;
  const { backupUrl: url, backupRecipients: recipients } = member.config;
  if (url === "") {
    const ended = endedBackupJob(member, fileSystem);
    return { ...ended, metrics: (families) => backupFamilies(families, undefined, ended.hasEnded) };
  }
  const writer = await startWorkerWriter({ url, recipients }).catch((error: unknown) => {
    throw new BootstrapError(`cannot start the backup: ${reasonOf(error)}`, { problem: ARCHIVE_PROBLEM });
  });
  const backup = new ContinuousBackup(member, fileSystem, { writer });
  return {
    ...jobGroup(backup),
    onEntries: (entries) => backup.onEntries(entries),
    metrics: (families) => backupFamilies(families, backup, () => false),
  };
}
