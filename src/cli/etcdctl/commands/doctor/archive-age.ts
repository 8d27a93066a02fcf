/**
 * `doctor --backup-url`: finds the time of the newest backup in an archive, for clusters that do not report it in their
 * metrics.
 */
import { setTimeout as delay } from "node:timers/promises";
import { type ArchiveSurvey, failure } from "../../../../apps/doctor/survey.ts";
import { reasonOf } from "../../../../base/errors/failure-reason.ts";
import { listEnds } from "../../../../recovery/backup/archive/catalog.ts";
import { isMissingLocation, openArchive } from "../../../../recovery/backup/open-archive.ts";

/**
 * `newestMs` is the time of this cluster's newest backup, or of any cluster's if `clusterId` is undefined. It is 0 if
 * there is no backup. Never rejects.
 */
export async function surveyBackup(
  url: string,
  clusterId: string | undefined,
  timeoutMs: number,
): Promise<Omit<ArchiveSurvey, "ageMsMax">> {
  try {
    const archive = await openArchive(url, { patienceMs: 0 });
    const timeout = delay(timeoutMs, undefined, { ref: false });
    const catalog = await Promise.race([listEnds(archive), timeout]).finally(() => archive.close());
    if (catalog === undefined)
      return { url, newestMs: failure("timeout", "listing it took longer than --command-timeout") };
    const histories = catalog.histories.filter((history) => history.clusterId === (clusterId ?? history.clusterId));
    const { heads } = catalog.lineage;
    // Prefer backup histories that no later one has replaced: a replaced one may have a later end time from a clock
    // that ran ahead.
    const current = histories.filter(({ id }) => heads.includes(id));
    const endsMs = (current.length > 0 ? current : histories).map(({ periods }) => periods.at(-1)?.to.timeMs ?? 0);
    const isPartlyPlaintext = current.some(({ encryption }) => encryption === "partial");
    return { url, newestMs: { ok: true, value: Math.max(0, ...endsMs) }, heads, isPartlyPlaintext };
  } catch (error) {
    return { url, newestMs: failure("other", reasonOf(error)), isMissing: isMissingLocation(error) };
  }
}
