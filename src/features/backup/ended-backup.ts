/**
 * Reports a member that has backed up and now runs without --backup-url, as after an upgrade that rewrote its manifest.
 * Its backup metrics would otherwise just disappear, and no alert fires on a series that does not exist.
 *
 * Data that was only restored from an archive has not backed up. A clone, or --backup-ended, ends the report for good.
 */

import { reasonOf } from "../../base/errors/failure-reason.ts";
import type { FileSystem } from "../../base/io/file-system.ts";
import type { Member } from "../../etcd/member/member.ts";
import type { Job } from "../../etcd/member/upkeep/job.ts";
import { loadOrigin, saveOrigin } from "../../recovery/backup/lineage/origin.ts";

type Host = Pick<Member, "config" | "logger" | "memberId" | "state">;

export function endedBackupJob(member: Host, fileSystem: FileSystem): Job & { readonly hasEnded: () => boolean } {
  const { config, logger } = member;
  let hasEnded = false;
  // Decide now, because the member is about to publish its new name.
  const isIntended = config.backupEnded || isClone(member);
  const check = async (): Promise<void> => {
    const origin = await loadOrigin(fileSystem, config.dataDir);
    if (origin?.kind !== "history" || origin.isEnded === true) return;
    const { history } = origin;
    if (isIntended) {
      // The history stays recorded, for a recovery or a later backup that continues it.
      await saveOrigin(fileSystem, config.dataDir, { kind: "history", history, isEnded: true });
      logger.info("recorded that this member no longer backs up", { history });
      return;
    }
    hasEnded = true;
    logger.error("this member has backed up before, but now has no --backup-url: its writes are not backed up", {
      history,
      remedy: "put the backup settings back, or start once with --backup-ended",
    });
  };
  let checked: Promise<void> | undefined;
  return {
    hasEnded: () => hasEnded,
    start() {
      checked = check().catch((error: unknown) => {
        logger.warn("failed to check whether this member has backed up before", { error: reasonOf(error) });
      });
    },
    stop: () => checked,
  };
}

/** True if the data is started under another name and at other peer URLs than its member had. */
function isClone({ config, memberId, state }: Host): boolean {
  const own = state.cluster.member(memberId);
  if (own === undefined || own.name === "" || own.name === config.name) return false;
  return !config.advertisePeerUrls.some(({ text }) => own.peerURLs.includes(text));
}
