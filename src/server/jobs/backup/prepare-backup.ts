/** Connects a member to a real archive. The libraries for that are loaded in a worker. */
import { startWorkerWriter } from "../../../backup/writer/worker-writer.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import type { FileSystem } from "../../../io/file-system.ts";
import { BootstrapError } from "../../../storage/bootstrap-error.ts";
import type { MemberConfig } from "../../config/member-config.ts";
import type { Member } from "../../member/member.ts";
import { ContinuousBackup } from "./continuous-backup.ts";

export interface PreparedBackup {
  /** Call it before the member starts. The backup then stops with the member. */
  attach(member: Member): ContinuousBackup;
  /** For a start that fails before {@link attach}. */
  close(): Promise<void>;
}

/** Rejects with BootstrapError for invalid settings. An unreachable store does not stop the start. */
export async function prepareBackup(config: MemberConfig, fileSystem: FileSystem): Promise<PreparedBackup> {
  const writer = await startWorkerWriter({ url: config.backupUrl, recipients: config.backupRecipients }).catch(
    (error: unknown) => {
      throw new BootstrapError(`cannot start the backup: ${reasonOf(error)}`);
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
