/**
 * Decides which backup histories `backup prune` can remove from an archive, and in which order. These functions are
 * pure.
 */
import { assert } from "../../../base/assert.ts";
import { comparePositions } from "../archive/object-names.ts";
import { historiesInLineage, type Lineage, lineageOf, parentOf, withTwins } from "../lineage/lineage.ts";
import type { Outline } from "../lineage/outline.ts";

/**
 * A backup history must be silent for this long before its cluster counts as stopped rather than idle. An idle cluster
 * uploads two heartbeats (empty objects) in that time.
 */
const SILENCE_MS_MIN = 120_000;

export interface PruneRules {
  readonly nowMs: number;
  /** Backup histories that end after this time are kept. */
  readonly cutoffMs: number;
  /** If set, only this backup history may be removed. It is then removed even without proof that it is superseded. */
  readonly only?: string | undefined;
}

export interface Verdict {
  readonly id: string;
  readonly action: "remove" | "keep";
  readonly reason: string;
  /** For a removal, a description of the writes that will be lost. */
  readonly warning?: string | undefined;
}

/**
 * Returns a verdict for each backup history, removals first. The removals are ordered so that the archive has the same
 * single head after each one.
 */
export function planPrune(lineage: Lineage, rules: PruneRules): Verdict[] {
  assert(lineage.heads.length === 1, "the archive has one newest state");
  const verdicts = new Map(lineage.outlines.map((each) => [each, { id: each.id, ...judge(lineage, each, rules) }]));
  const removals: Verdict[] = [];
  const isRemovable = (outline: Outline): boolean =>
    verdicts.get(outline)!.action === "remove" &&
    lineageOf([...verdicts.keys()].filter((each) => each !== outline)).heads.join() === lineage.heads[0];
  for (;;) {
    const next = [...verdicts.keys()].find(isRemovable);
    if (next === undefined) break;
    removals.push({ ...verdicts.get(next)!, warning: lossOf(lineage, next) });
    verdicts.delete(next);
  }
  const link = keep("it links an earlier history to the newest state");
  return [...removals, ...[...verdicts.values()].map((each) => (each.action === "keep" ? each : { ...each, ...link }))];
}

/**
 * Describes the writes in a backup history that the archive's newest state does not include. Undefined if there are
 * none.
 */
function lossOf(lineage: Lineage, { id, end }: Outline): string | undefined {
  const related = historiesInLineage(lineage, lineage.heads[0]!);
  const own = withTwins(lineage, id);
  const restoredAt = lineage.outlines
    .filter((each) => related.includes(each.id))
    .flatMap((each) => parentOf(each) ?? [])
    .flatMap(({ history, revision }) => (own.includes(history) ? revision : []));
  if (restoredAt.length > 0) {
    const revision = Math.max(...restoredAt);
    return revision < end.revision
      ? `it was restored at revision ${revision}, so this removes the only copy of revisions ${revision + 1} to ${end.revision}`
      : undefined;
  }
  if (!related.includes(id))
    return "the newest history does not continue it, so this removes the only copy of its own writes";
  const isContinued = lineage.links.some(
    ({ history, isInForce, isUncertain }) => history === id && isInForce && !isUncertain,
  );
  return isContinued
    ? undefined
    : "nothing proves that another history has its writes, so this may remove the only copy";
}

function keep(reason: string): Omit<Verdict, "id"> {
  return { action: "keep", reason };
}

function judge(
  { outlines, heads, links }: Lineage,
  outline: Outline,
  { nowMs, cutoffMs, only }: PruneRules,
): Omit<Verdict, "id"> {
  const { id, end } = outline;
  const head = outlines.find((each) => each.id === heads[0])!;
  if (outline === head) return keep("it has the newest state");
  if (only !== undefined && id !== only) return keep("--history names another one");
  if (end.timeMs > cutoffMs) return keep("it ended too recently for --older-than");
  if (id === only) return { action: "remove", reason: "--history names it" };
  const claims = links.filter(({ history, isInForce }) => history === id && isInForce);
  const twin = outlines.findLast(({ clusterId, kind }) => clusterId === head.clusterId && kind !== head.kind);
  const isTwin = claims.some(({ relation, claimant }) => relation === "twin" && claimant === head.id);
  if (isTwin || outline === twin) return keep("it is the other kind of backup of the current cluster");
  const certain = claims.filter(({ relation, isUncertain }) => relation !== "twin" && !isUncertain);
  if (certain.length === 0) return keep("nothing proves that it is superseded; name it with --history to remove it");
  const claim = certain.findLast((each) => comparePositions(end, each.end) <= 0);
  if (claim === undefined)
    return keep("its cluster may still run; stop that, then name it with --history to remove it");
  if (outline.tip !== undefined && Math.abs(nowMs - end.timeMs) < SILENCE_MS_MIN)
    return keep("its cluster may only be idle; try again in two minutes, or name it with --history to remove it");
  return {
    action: "remove",
    reason: `${claim.relation === "rejected" ? "set aside for" : "continued by"} ${claim.claimant}`,
  };
}
