/** A backup archive as a source of a recovery: a lost member may have shipped entries that no survivor has. */
import { idHex } from "../../base/bytes.ts";
import type { Archive } from "../archive/archive.ts";
import { listArchive } from "../archive/catalog.ts";
import { planRestore, selectHistories } from "../restore/restore-plan.ts";
import { buildDatabase } from "../restore/snapshot-at.ts";
import { type ToolEnvironment, ToolError } from "../tool-environment.ts";
import type { ArchiveSource, RecoveryPlan } from "./recovery-plan.ts";
import { readDatabase } from "./stopped-member.ts";

/**
 * `plan` is the plan without the archive. If the archive may be newer, its state is built at `scratchPath`, because
 * only the entries tell their term. Throws ToolError.
 */
export async function readArchiveSource(
  environment: ToolEnvironment,
  archive: Archive,
  { clusterId, chosen }: RecoveryPlan,
  options: { readonly history: string | undefined; readonly scratchPath: string },
): Promise<ArchiveSource> {
  if (clusterId === undefined && options.history === undefined)
    throw new ToolError("without a readable WAL the cluster ID is unknown: choose its backup with --history");
  const catalog = await listArchive(archive);
  const histories = selectHistories(catalog, options.history).filter(
    (history) => clusterId === undefined || history.clusterId === idHex(clusterId),
  );
  if (histories.length === 0) throw new ToolError(`this is not a backup of cluster ${idHex(clusterId!)}`);
  const restore = await planRestore(archive, { history: options.history }, { ...catalog, histories });
  const { index, timeMs, revision } = restore.point;
  const revisionsAhead = Math.max(...catalog.histories.map(({ end }) => end.revision)) - revision;
  const source = { history: restore.history.id, index, timeMs, revisionsAhead };
  if (index <= chosen.commitIndex) return { ...source, warnings: restore.warnings, state: undefined };
  const { warnings } = await buildDatabase(environment, archive, restore, options.scratchPath, {});
  const database = await readDatabase(environment, options.scratchPath);
  // Replay skips membership changes, so the database lacks the members that were added after its base.
  const members = [...new Map([...database.members, ...chosen.members].map((member) => [member.id, member])).values()];
  return {
    ...source,
    warnings,
    state: { ...database, members, commitIndex: index, last: database.applied, entries: [] },
  };
}
