/**
 * Connects a member's continuous backup to the archive at --backup-url. The storage and encryption libraries are loaded
 * in a worker thread.
 */

import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import { BootstrapError } from "../../etcd/disk/bootstrap-error.ts";
import type { MemberConfig } from "../../etcd/member/config/member-config.ts";
import { ARCHIVE_PROBLEM } from "../../etcd/member/config/member-place.ts";
import type { Member } from "../../etcd/member/member.ts";
import { startWorkerWriter } from "../../recovery/backup/writer/worker-writer.ts";
import { ContinuousBackup } from "./continuous-backup.ts";

export interface PreparedBackup {
  /** Creates the backup job. Call this before the member starts. The backup then stops with the member. */
  attach(member: Member): ContinuousBackup;
  /** Closes the archive if startup fails before {@link attach} is called. */
  close(): Promise<void>;
}

/** Starts the backup worker. Rejects with BootstrapError for invalid settings, but not if the store is unreachable. */
export async function prepareBackup(config: MemberConfig, fileSystem: FileSystem): Promise<PreparedBackup> {
  const writer = await startWorkerWriter({ url: config.backupUrl, recipients: config.backupRecipients }).catch(
    (error: unknown) => {
      throw new BootstrapError(`cannot start the backup: ${reasonOf(error)}`, { problem: ARCHIVE_PROBLEM });
    },
  );
  return {
    attach(member) {
      const backup = new ContinuousBackup(member, fileSystem, { writer });
      member.upkeep.add(backup);
      return backup;
    },
    close: () => writer.close(),
  };
}
