/**
 * Plans a restore. It resolves the target to a backup history, a point in that history and the bases to replay from, or
 * explains why the target cannot be restored.
 *
 * `recovery/backup/archive/catalog.ts` defines backup histories, bases and segments. The "goal" is the target's time,
 * revision or index, and a "location" is a point in a history that matches it (`locate.ts`).
 */

import { ToolError } from "../../../base/errors/tool-error.ts";
import type { Archive } from "../archive/archive.ts";
import { type Catalog, type History, listArchive, listEnds, listNamed } from "../archive/catalog.ts";
import type { BaseManifest } from "../archive/envelope.ts";
import { comparePositions, type Point } from "../archive/object-names.ts";
import { historiesInLineage, type Lineage, parentOf, uncertainAncestors } from "../lineage/lineage.ts";
import { restoreOrigin } from "../lineage/new-notes.ts";
import type { RestoreOrigin } from "../lineage/origin.ts";
import { momentText, pointText } from "../moment.ts";
import { HistoryChoiceError, SEVERAL_LINEAGES } from "./history-choice.ts";
import { type Goal, type Location, locations, precedes } from "./locate.ts";

/**
 * What to restore. At most one of `timeMs`, `revision` and `index` is set. With none, the target is the newest state.
 */
export interface RestoreTarget {
  readonly timeMs?: number | undefined;
  readonly revision?: number | undefined;
  readonly index?: number | undefined;
  /** The ID of a backup history, or a substring that only one ID contains. */
  readonly history?: string | undefined;
}

export interface RestorePlan {
  readonly history: History;
  /** The bases from which replay can reach the target, oldest first. */
  readonly bases: readonly BaseManifest[];
  /** Replay stops at this index, or at `untilRevision` if that comes first. */
  readonly point: Point;
  readonly untilRevision: number | undefined;
  /** The highest revision in any backup history of the archive. Clients may have seen it. */
  readonly highestRevision: number;
  /** The record of where the data came from, to store in the restored data directory (`origin.ts`). */
  readonly origin: RestoreOrigin;
  readonly warnings: readonly string[];
  /**
   * The backup histories that were not chosen although they have different data for the target. `warnings` describes
   * them.
   */
  readonly otherHistories: readonly string[];
}

type Found = Omit<Location, "evidence">;

/**
 * Plans a restore. Needs no private key. Rejects with ToolError, which is a HistoryChoiceError if --history would help.
 */
export async function planRestore(archive: Archive, target: RestoreTarget, catalog?: Catalog): Promise<RestorePlan> {
  if (catalog === undefined) return await listAndPlan(archive, target);
  try {
    return await planIn(archive, target, catalog);
  } catch (error) {
    if (!(error instanceof HistoryChoiceError)) throw error;
    // With --history, the non-matching histories were listed only partially. List them fully to describe them.
    throw await withObstacles(
      error,
      archive,
      target,
      target.history === undefined ? catalog : await listArchive(archive),
    );
  }
}

/** Tries to plan the target in each candidate history, so that the error suggests only choices that would work. */
async function withObstacles(
  { reason, candidates }: HistoryChoiceError,
  archive: Archive,
  target: RestoreTarget,
  catalog: Catalog,
): Promise<HistoryChoiceError> {
  const histories = catalog.histories.filter(({ id }) => candidates.some((each) => each.id === id));
  const obstacles = new Map<string, string>();
  for (const { id } of histories) {
    try {
      await planIn(archive, { ...target, history: id }, catalog);
    } catch (error) {
      if (!(error instanceof ToolError)) throw error;
      obstacles.set(id, error.message);
    }
  }
  return new HistoryChoiceError(reason, catalog, histories, ({ id }) => obstacles.get(id));
}

async function planIn(archive: Archive, target: RestoreTarget, catalog: Catalog): Promise<RestorePlan> {
  const histories = selectHistories(catalog, target.history);
  const axis = (["timeMs", "revision", "index"] as const).find((each) => target[each] !== undefined);
  const goal = axis === undefined ? undefined : { axis, value: target[axis]! };
  const isNamed = target.history !== undefined;
  let found: Found;
  let others: Found[] = [];
  if (goal === undefined) found = isNamed ? endOf(histories[0]!) : newestState(catalog);
  else {
    const all = await locateIn(archive, catalog.lineage, histories, goal);
    found = isNamed ? bestOf(catalog, all, goal) : stateInLineage(catalog, all, goal);
    others = passedOver(catalog.lineage, found, all);
  }
  const { history, period, point } = found;
  const bases = history.bases
    .filter((base) => comparePositions(base, period.from) >= 0 && comparePositions(base, period.to) <= 0)
    .filter((base, i) => i === 0 || (goal?.axis === "revision" ? precedes(base, goal) : base.index <= point.index));
  const parent = { history: history.id, index: point.index, revision: point.revision };
  return {
    history,
    bases,
    point,
    untilRevision: target.revision,
    highestRevision: Math.max(...catalog.histories.map(({ end }) => end.revision)),
    origin: restoreOrigin(catalog.lineage, parent, goal !== undefined && point.index < history.end.index),
    warnings: [...history.problems, ...found.warnings, ...others.map(passedOverWarning)],
    otherHistories: others.map((other) => other.history.id),
  };
}

/** Like {@link planRestore}, but lists only as much of the archive as the target needs. */
export async function listAndPlan(
  archive: Archive,
  target: RestoreTarget,
  onProgress?: (text: string) => void,
): Promise<RestorePlan> {
  if ((target.timeMs ?? target.revision ?? target.index) !== undefined)
    return await planRestore(archive, target, await listNamed(archive, target.history, onProgress));
  const ends = await listEnds(archive, onProgress);
  const [head, ...rivals] =
    target.history === undefined ? headsOf(ends) : ends.histories.filter(({ id }) => id.includes(target.history!));
  // An error is likely, and its message describes whole backup histories, so list everything.
  if (head === undefined || rivals.length > 0 || head.problems.length + head.gaps.length > 0)
    return await planRestore(archive, target, await listArchive(archive, onProgress));
  const plan = await planRestore(archive, target, ends);
  const tip = ends.lineage.outlines.find(({ id }) => id === head.id)?.tip;
  // Add the older bases as fallbacks for a damaged one. Replay detects a gap in the log after them.
  const older = head.bases.filter(
    (base) => tip && base.index >= tip.startIndex && comparePositions(base, plan.bases[0]!) < 0,
  );
  return { ...plan, bases: [...older, ...plan.bases] };
}

/** Returns all backup histories, or the one whose ID contains `name`. Throws ToolError if there is none. */
export function selectHistories(catalog: Catalog, name: string | undefined): readonly History[] {
  const { histories, problems } = catalog;
  if (name === undefined && problems.length > 0) throw new ToolError(problems.join("\n"));
  if (histories.length === 0) throw new ToolError("there is no backup at this URL");
  if (name === undefined) return histories;
  const named = histories.filter(({ id }) => id.includes(name));
  if (named.length !== 1)
    throw new HistoryChoiceError(`${named.length} histories match ${JSON.stringify(name)}`, catalog, histories);
  return named;
}

/** Returns the heads: the backup histories that no other history supersedes. */
export function headsOf({ histories, lineage }: Catalog): History[] {
  return histories.filter(({ id }) => lineage.heads.includes(id));
}

function newestState(catalog: Catalog): Found {
  const heads = headsOf(catalog);
  if (heads.length > 1) throw new HistoryChoiceError(SEVERAL_LINEAGES, catalog, heads);
  const [head] = heads;
  if (head === undefined) throw new ToolError("the archive has no complete base yet");
  const unfinished = catalog.lineage.outlines.filter(({ id, isCandidate }) => id > head.id && !isCandidate);
  const found = endOf(head);
  const warnings = [
    ...found.warnings,
    ...unfinished.map(({ id }) => `the later history ${id} cannot be restored: its base was never completed`),
    ...uncertaintyWarnings(catalog, head.id),
  ];
  return { ...found, warnings };
}

function endOf(history: History): Found {
  if (history.isEndDamaged)
    throw refusal("the newest state", [history], { axis: "timeMs", value: Number.POSITIVE_INFINITY });
  const period = history.periods.at(-1);
  if (period === undefined) throw new ToolError("the archive has no complete base yet");
  const point = period.to;
  const lost = `changes after ${momentText(point.timeMs)} cannot be restored: their base was never completed`;
  return { history, period, point, warnings: history.end.index > point.index ? [lost] : [] };
}

/**
 * Warns if the cluster went back to revisions that an earlier backup history has too. A restore that raises the
 * revision was the operator's choice, and repeats none.
 */
function uncertaintyWarnings({ histories, lineage }: Catalog, head: string): string[] {
  const { first } = lineage.outlines.find(({ id }) => id === head)!;
  return histories
    .filter(({ id, end }) => uncertainAncestors(lineage, head).includes(id) && first.revision <= end.revision)
    .map(
      ({ id, end }) =>
        `the cluster was set back after ${pointText(end)}, and may lack writes from before then, which the earlier backup ${id} has`,
    );
}

/** Returns the goal's locations in these backup histories. Rejects with ToolError if there is none. */
async function locateIn(
  archive: Archive,
  lineage: Lineage,
  histories: readonly History[],
  goal: Goal,
): Promise<Location[]> {
  const all: Location[] = [];
  for (const history of histories) all.push(...(await locations(archive, history, goal)));
  if (all.length === 0) throw refusal(goalText(goal), histories, goal, lineage);
  return all;
}

/**
 * Chooses among the locations of a past state. The state must be in the lineage that leads to the newest state. If the
 * archive has several heads, the state must predate the point where their lineages split.
 */
function stateInLineage(catalog: Catalog, all: readonly Location[], goal: Goal): Found {
  const { lineage } = catalog;
  const heads = headsOf(catalog);
  if (heads.length > 1) {
    const found = bestOf(catalog, all, goal);
    const rivals = heads.filter(({ id }) => id !== found.history.id && !isBefore(lineage, found, id));
    if (rivals.length > 0) throw new HistoryChoiceError(SEVERAL_LINEAGES, catalog, withHeads(catalog, all));
    return { ...found, warnings: [...found.warnings, `${SEVERAL_LINEAGES}; this state is from before they parted`] };
  }
  const related = historiesInLineage(lineage, heads[0]!.id);
  const inLineage = all.filter(({ history }) => related.includes(history.id));
  if (inLineage.length === 0) {
    const reason = `${goalText(goal)} is only in a history that was set aside`;
    throw new HistoryChoiceError(reason, catalog, withHeads(catalog, all));
  }
  const found = bestOf(catalog, inLineage, goal);
  const branch = lineage.outlines
    .flatMap((outline) => (related.includes(outline.id) ? (parentOf(outline) ?? []) : []))
    .find(({ history, index }) => history === found.history.id && index < found.point.index);
  const warnings = [
    ...found.warnings,
    ...(found.history === heads[0] ? uncertaintyWarnings(catalog, related[0]!) : []),
  ];
  if (branch !== undefined)
    warnings.push(`this state has changes after revision ${branch.revision} that a later restore left behind`);
  return { ...found, warnings };
}

/** Returns one location in each other backup history whose data at the goal is not an ancestor of the chosen state. */
function passedOver(lineage: Lineage, chosen: Found, all: readonly Location[]): Found[] {
  const related = historiesInLineage(lineage, chosen.history.id);
  const restoredFrom = (ids: readonly string[]) =>
    lineage.outlines.flatMap((outline) => (ids.includes(outline.id) ? (parentOf(outline) ?? []) : []));
  const hasOtherData = ({ history: { id, clusterId }, point }: Location): boolean => {
    // A history of the same cluster in the same lineage (scheduled snapshots next to a continuous backup, or a
    // duplicate) holds the same Raft log.
    if (related.includes(id) && clusterId === chosen.history.clusterId) return false;
    if (restoredFrom(related).some(({ history, revision }) => history === id && point.revision <= revision))
      return false;
    // Without a revision bump, a restored history starts with a revision of its parent, and has the same data there.
    return !restoredFrom([id]).some(
      ({ history, revision }) =>
        related.includes(history) && revision === point.revision && revision === chosen.point.revision,
    );
  };
  return [...new Map(all.filter(hasOtherData).map((each) => [each.history.id, each])).values()];
}

function passedOverWarning({ history: { id }, point }: Found): string {
  return `history ${id} has other data for this target, at ${pointText(point)}; use --history if you need that one`;
}

/**
 * True if the state is older, both by creation order and by time, than every backup history that is in the lineage of
 * `head` but not in the state's own lineage. False if there is no such history.
 */
function isBefore(lineage: Lineage, { history, point }: Found, head: string): boolean {
  const shared = historiesInLineage(lineage, history.id);
  const own = historiesInLineage(lineage, head).filter((id) => !shared.includes(id));
  const outlines = lineage.outlines.filter(({ id }) => own.includes(id));
  return outlines.length > 0 && outlines.every(({ id, first }) => id > history.id && first.timeMs > point.timeMs);
}

function withHeads({ histories, lineage }: Catalog, all: readonly Location[]): History[] {
  return histories.filter((each) => lineage.heads.includes(each.id) || all.some(({ history }) => history === each));
}

/**
 * Picks the best location. If a time has several, those at which the cluster was recorded as running take precedence.
 */
function bestOf(catalog: Catalog, all: readonly Location[], goal: Goal): Found {
  const witnessed = all.filter(({ evidence }) => evidence === "witnessed");
  const fitting = witnessed.length > 0 ? witnessed : all;
  const histories = [...new Set(fitting.map(({ history }) => history))];
  if (histories.length > 1)
    throw new HistoryChoiceError(`several histories cover ${goalText(goal)}`, catalog, histories);
  const revisions = [...new Set(witnessed.map(({ point }) => point.revision))];
  if (revisions.length > 1)
    throw new ToolError(
      `the clock went back, and showed ${goalText(goal)} more than once; choose a state:` +
        revisions.map((revision) => `\n  --to-revision=${revision}`).join(""),
    );
  const best = fitting.reduce((a, b) => (b.point.timeMs >= a.point.timeMs ? b : a));
  // Warn if the goal time also falls into a later interval in which nothing was recorded. The cluster may really have
  // been down at the goal time, and the chosen location may come from a wrong clock that showed that time earlier.
  const later = all.slice(all.indexOf(best) + 1).filter(({ history }) => history === best.history);
  if (later.every(({ evidence }) => evidence !== "silence")) return best;
  const doubt = `the clock went back after ${goalText(goal)}; check that this is the state you want`;
  return { ...best, warnings: [...best.warnings, doubt] };
}

function goalText({ axis, value }: Goal): string {
  return axis === "timeMs" ? momentText(value) : `${axis} ${value}`;
}

function refusal(what: string, histories: readonly History[], { axis, value }: Goal, lineage?: Lineage): ToolError {
  const ends = histories
    .flatMap(({ periods }) => periods.flatMap(({ from, to }) => [from, to]))
    .sort((a, b) => a[axis] - b[axis]);
  const nearest = { before: ends.findLast((end) => end[axis] < value), after: ends.find((end) => end[axis] > value) };
  const hints = Object.entries(nearest).flatMap(([side, point]) =>
    point ? `nearest ${side}: ${pointText(point)}` : [],
  );
  // A restored backup history starts at a later time and revision, but its data may be older. Say so in a hint.
  const next = histories.find(({ periods }) => periods.some(({ from }) => from === nearest.after));
  const outline = lineage?.outlines.find(({ id }) => id === next?.id);
  const parent = outline && parentOf(outline);
  const abandoned = histories.find(({ id, end }) => id === parent?.history && end.revision > parent.revision);
  if (parent !== undefined && abandoned !== undefined)
    hints.push(
      `the later state comes from a restore to revision ${parent.revision}, and lacks revisions ${parent.revision + 1} to ${abandoned.end.revision}`,
    );
  if (axis === "timeMs" && histories.some(({ clockSteps }) => clockSteps.length > 0))
    hints.push("the clock went back at times that `etcdutl backup list` shows; --to-revision is exact");
  return new ToolError(
    [`${what} cannot be restored`, ...histories.flatMap(({ problems }) => problems), ...hints].join("\n  "),
  );
}
