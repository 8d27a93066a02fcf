/**
 * Uses a backup archive as a source for a recovery, because a lost member may have uploaded entries that no survivor
 * has.
 */

import { idHex } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import type { ToolEnvironment } from "../../etcd/disk/tool-environment.ts";
import type { Archive } from "../backup/archive/archive.ts";
import { type Catalog, type History, listArchive } from "../backup/archive/catalog.ts";
import { parseHistoryId } from "../backup/archive/object-names.ts";
import { historiesInLineage } from "../backup/lineage/lineage.ts";
import { pointText } from "../backup/moment.ts";
import { HistoryChoiceError, SEVERAL_LINEAGES } from "../backup/restore/history-choice.ts";
import { headsOf, planRestore, type RestorePlan, selectHistories } from "../backup/restore/restore-plan.ts";
import { buildDatabase } from "../backup/restore/snapshot-at.ts";
import { ConflictError } from "./agreement.ts";
import { ARCHIVE_NAME, sourceName } from "./chosen-sources.ts";
import type { ArchiveSource, RecoveryPlan } from "./recovery-plan.ts";
import { type MemberFiles, readDatabase } from "./stopped-member.ts";

/**
 * Reads the archive's newest state. `plan` is the recovery plan without the archive. If the archive may be newer, or
 * with `fetchesOlder`, its database is built at `scratchPath`. Sources are ranked by term, and only the archived
 * entries reveal theirs. Throws ToolError.
 */
export async function readArchiveSource(
  environment: ToolEnvironment,
  archive: Archive,
  plan: RecoveryPlan,
  options: { readonly history: string | undefined; readonly scratchPath: string; readonly fetchesOlder: boolean },
): Promise<ArchiveSource> {
  const { clusterId, chosen } = plan;
  if (clusterId === undefined && options.history === undefined)
    throw new ToolError("without a readable WAL the cluster ID is unknown: choose its backup with --history");
  const catalog = await listArchive(archive);
  const histories = selectHistories(catalog, options.history).filter(
    (history) => clusterId === undefined || history.clusterId === idHex(clusterId),
  );
  if (histories.length === 0) throw new ToolError(`this is not a backup of cluster ${idHex(clusterId!)}`);
  const restore = await (options.history === undefined
    ? planInLineage(archive, catalog, histories, plan)
    : planRestore(archive, { history: options.history }, catalog));
  requireSameLineage(catalog, restore.history.id, plan.directories);
  const { index, timeMs } = restore.point;
  const highestRevision = Math.max(...catalog.histories.map(({ end }) => end.revision));
  const source = { history: restore.history.id, index, timeMs, highestRevision, origin: restore.origin };
  // Skip the download if the directories are at least as new. Not if the operator chose a backup history: the
  // directories may be from another one, and must be compared with it.
  if (index <= chosen.commitIndex && !options.fetchesOlder && options.history === undefined)
    return { ...source, warnings: restore.warnings, state: undefined };
  const { warnings } = await buildDatabase(environment, archive, restore, options.scratchPath, {});
  const database = await readDatabase(environment, options.scratchPath);
  // Merge the archive's and the directory's member lists: a member that is in only one of them may still be running.
  const members = [...new Map([...database.members, ...chosen.members].map((member) => [member.id, member])).values()];
  return {
    ...source,
    warnings,
    state: { ...database, members, commitIndex: index, last: database.applied, entries: [] },
  };
}

/**
 * Throws ConflictError if a directory has uploaded to a backup history in a different lineage than `id`. Terms and
 * indexes are not comparable across lineages.
 */
function requireSameLineage({ histories, lineage }: Catalog, id: string, directories: readonly MemberFiles[]): void {
  const isInOtherLineage = ({ history = id }: MemberFiles): boolean =>
    histories.some((each) => each.id === history && each.clusterId === parseHistoryId(id)?.clusterId) &&
    !historiesInLineage(lineage, id).includes(history) &&
    !historiesInLineage(lineage, history).includes(id);
  const unrelated = directories.filter(isInOtherLineage);
  if (unrelated.length === 0) return;
  const names = (some: readonly MemberFiles[]) => some.map((each) => ({ name: sourceName(each) }));
  const fitting = names(directories.filter((each) => !isInOtherLineage(each)));
  throw new ConflictError(
    unrelated.map((each) => `${sourceName(each)} belongs to history ${each.history}, not to ${id}`),
    [[...fitting, { name: ARCHIVE_NAME }], names(unrelated)],
  );
}

/**
 * Plans a restore of the newest state in the directories' lineage. `own` are the backup histories with the directories'
 * cluster ID. That ID distinguishes them from another cluster's, but not from those of a restart without data.
 */
async function planInLineage(
  archive: Archive,
  catalog: Catalog,
  own: readonly History[],
  { directories }: RecoveryPlan,
): Promise<RestorePlan> {
  const { lineage } = catalog;
  const remembered = own.filter(({ id }) => directories.some(({ history }) => history === id));
  const isRelated = ({ id }: History): boolean =>
    own.some(
      (each) => each.id === id || lineage.links.some((link) => link.claimant === id && link.history === each.id),
    );
  const heads = headsOf(catalog).filter(isRelated);
  const [head] = heads;
  const ownHeads = heads.filter((each) => own.includes(each));
  if (heads.length > 1 && ownHeads.length === heads.length)
    throw new HistoryChoiceError(SEVERAL_LINEAGES, catalog, heads);
  const ancestors = head === undefined ? [] : historiesInLineage(lineage, head.id);
  const successors = heads.filter((each) => !own.includes(each));
  if (successors.length > 0 || (head !== undefined && remembered.some(({ id }) => !ancestors.includes(id)))) {
    const newer = heads.filter((each) => !remembered.includes(each));
    const restores = newer.map(({ id, end }) => `${id}, until ${pointText(end)}`).join("; ");
    throw new HistoryChoiceError(
      `these directories may be old volumes: the archive goes on in history ${restores}. ` +
        "Use `etcdutl backup restore` for that state. The directories fit the histories below",
      catalog,
      remembered.length > 0 ? remembered : own,
    );
  }
  const related = { ...catalog, lineage: { ...lineage, heads: heads.map(({ id }) => id) } };
  // Pass only the lineages that are related to this cluster. Another cluster's lineage does not compete with this one,
  // so the recovered cluster must not be recorded as its successor.
  return await planRestore(archive, {}, related);
}
