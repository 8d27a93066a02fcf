/**
 * Removes superseded backup histories from an archive. Nothing is removed until every object of the newest history has
 * been verified. `recovery/backup/archive/catalog.ts` defines backup histories, bases and segments.
 */
import { isDeepStrictEqual } from "node:util";
import { ToolError } from "../../../base/errors/tool-error.ts";
import type { ToolEnvironment } from "../../../etcd/disk/tool-environment.ts";
import type { Archive } from "../archive/archive.ts";
import { type Catalog, type History, listArchive } from "../archive/catalog.ts";
import { headsOf, selectHistories } from "../restore/restore-plan.ts";
import { verifyHistory } from "../restore/verify.ts";
import { interruptedRemovals, type Removal, removalOf, removeHistory } from "./history-removal.ts";
import { type PruneRules, planPrune, type Verdict } from "./prune-plan.ts";

export interface Pruning {
  readonly rules: PruneRules;
  readonly head: History;
  readonly verdicts: readonly Verdict[];
  readonly removals: readonly Removal[];
}

/**
 * Plans the pruning without changing the archive. `rules.only` may be part of a history ID. Throws ToolError unless the
 * archive has exactly one newest backup history, and that one is undamaged.
 */
export async function preparePruning(archive: Archive, catalog: Catalog, rules: PruneRules): Promise<Pruning> {
  const histories = selectHistories(catalog, undefined);
  const [head, rival] = headsOf(catalog);
  if (head === undefined || rival !== undefined) throw refusal("the archive has no single newest state");
  const [problem] = [...head.problems, ...catalog.lineage.outlines.find(({ id }) => id === head.id)!.problems];
  if (problem !== undefined) throw damaged(problem);
  const interrupted = (await interruptedRemovals(archive, catalog)).filter(({ id }) => id.includes(rules.only ?? ""));
  const only = rules.only && (interrupted[0] ?? selectHistories(catalog, rules.only)[0]!).id;
  const planned = planPrune(catalog.lineage, { ...rules, only }).filter(({ id }) =>
    histories.some((each) => each.id === id),
  );
  const named = planned.find(({ id }) => id === only);
  if (named?.action === "keep") throw refusal(`history ${named.id} stays, because ${named.reason}`);
  const resumed = interrupted.map(
    ({ id }): Verdict => ({ id, action: "remove", reason: "its removal was interrupted" }),
  );
  const removals = planned
    .filter(({ action }) => action === "remove")
    .map(({ id }) => removalOf(histories.find((each) => each.id === id)!));
  return { rules, head, verdicts: [...resumed, ...planned], removals: [...interrupted, ...removals] };
}

export async function carryOutPruning(
  environment: ToolEnvironment,
  archive: Archive,
  { rules, head, removals }: Pruning,
  onProgress: (text: string) => void,
): Promise<{ objects: number; bytes: number }> {
  for await (const problem of verifyHistory(environment, archive, head, { onProgress })) throw damaged(problem);
  // Plan again: verification takes a while, and an old cluster may have resumed writing meanwhile.
  const current = await preparePruning(archive, await listArchive(archive, onProgress), rules);
  if (current.head.id !== head.id || !isDeepStrictEqual(current.removals, removals))
    throw refusal("the histories changed meanwhile; look at the plan again");
  const removed = { objects: 0, bytes: 0 };
  for (const removal of removals)
    await removeHistory(archive, removal, ({ bytes }) => {
      removed.bytes += bytes;
      onProgress(`removing: ${++removed.objects} objects`);
    });
  return removed;
}

function refusal(reason: string): ToolError {
  return new ToolError(`nothing was removed: ${reason}`);
}

function damaged(problem: string): ToolError {
  return refusal(`the newest history does not verify, so an earlier one may be the last good one: ${problem}`);
}
