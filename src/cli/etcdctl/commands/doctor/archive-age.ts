/** `doctor --backup-url`: the newest backup in an archive, for clusters that do not report one in their metrics. */
import { setTimeout as delay } from "node:timers/promises";
import { listArchive } from "../../../../backup/archive/catalog.ts";
import { openArchive } from "../../../../backup/open-archive.ts";
import { reasonOf } from "../../../../base/errors/failure-reason.ts";
import { failure, type Probe } from "../../../../doctor/survey.ts";

/** The newest restorable time of the cluster, or of any if its ID is unknown; 0 if there is none. Never rejects. */
export async function newestBackupMs(
  url: string,
  clusterId: string | undefined,
  timeoutMs: number,
): Promise<Probe<number>> {
  try {
    const archive = await openArchive(url);
    const timeout = delay(timeoutMs, undefined, { ref: false });
    const catalog = await Promise.race([listArchive(archive), timeout]).finally(() => archive.close());
    if (catalog === undefined) return failure("timeout", "listing it took longer than --command-timeout");
    const histories = catalog.histories.filter((history) => history.clusterId === (clusterId ?? history.clusterId));
    return { ok: true, value: Math.max(0, ...histories.map(({ periods }) => periods.at(-1)?.to.timeMs ?? 0)) };
  } catch (error) {
    return failure("other", reasonOf(error));
  }
}
