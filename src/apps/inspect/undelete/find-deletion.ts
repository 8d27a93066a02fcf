/**
 * Finds the deletion that a selection was part of, and the revision before it began. If history allows several
 * readings, it returns them all. It does no I/O.
 */

import { folderOf } from "../rewind/read-keys.ts";
import { isContainer } from "../rewind/resources.ts";
import type { Selection } from "../selection/selection.ts";
import {
  type Choice,
  choiceAt,
  chosen,
  containerTarget,
  isFilter,
  isNamed,
  type Target,
  targetAround,
} from "./choice.ts";
import type { Deletion, Deletions } from "./deletions.ts";
import { rootsOf, type Step, seriesOf, stepsOf, unrelatedWrites } from "./gaps.ts";
import { uncoveredContents } from "./left-out.ts";
import { missingOf } from "./members.ts";
import { commonFolder, type Lifetime, readableRevision, type Timeline } from "./timeline.ts";

export type Finding = {
  /** True if older history could change the finding. */
  readonly needsEarlier: boolean;
} & (
  | { readonly outcome: "found"; readonly choice: Choice; readonly warnings: readonly string[] }
  | { readonly outcome: "ambiguous"; readonly choices: readonly Choice[]; readonly warnings: readonly string[] }
  | { readonly outcome: "compacted" | "nothing" }
);

const READINGS_MAX = 5;

export function findDeletion(deletions: Deletions, target: Target): Finding {
  const { timeline } = deletions;
  const selected = deletions.all.filter(({ members }) => members.some((each) => target.selects(each)));
  const deliberate = selected.filter(({ nature }) => nature === "deliberate");
  if (deliberate.length > 0) return findAmong(deletions, target, deliberate);
  // Old ReplicaSets and Pods count as the deletion only for someone who asks for their kind.
  const others = selected.filter(({ root }) => root.isMissing && asksFor(target.selection, root));
  const routine = others.filter(({ nature }) => nature === "routine");
  const finding = others.length > 0 && findAmong(deletions, target, routine.length > 0 ? routine : others.slice(-1));
  if (finding) return isNamed(target.selection) ? finding : { ...finding, needsEarlier: true };
  return { outcome: timeline.periods.at(-1)!.from > 1 ? "compacted" : "nothing", needsEarlier: true };
}

function asksFor(selection: Selection, { path }: Lifetime): boolean {
  if ("objects" in selection) return (selection.objects.kinds ?? selection.objects.names) !== undefined;
  return "key" in selection || path === undefined || selection.prefix.length > path.root.length;
}

function findAmong(deletions: Deletions, target: Target, selected: readonly Deletion[]): Finding {
  const { timeline } = deletions;
  const roots = selected.map(({ root }) => root);
  const series = seriesOf(stepsOf(timeline, roots, target.includes));
  const lacks = (steps: readonly Step[]): boolean =>
    rootsOf(steps).some((root) => lacksKeys(deletions.of(root), target));
  const at = series.findLastIndex(lacks);
  const steps = series.at(at)!;
  const oldest = timeline.periods.at(-1)!.from;
  const revision = readableRevision(timeline, steps[0]!.revision - 1);
  if (revision === undefined || (oldest > 1 && rootsOf(steps).some(({ isOrphan }) => isOrphan)))
    return { outcome: "compacted", needsEarlier: true };
  const widened = containerTarget(target, rootsOf(steps));
  if (widened !== target) return findAmong(deletions, widened, deletionsUpTo(deletions, widened, steps[0]!.roots[0]!));
  const widens = isFilter(target.selection) ? "never" : "always";
  const choice = chosen(deletions, target, { revision, widens });
  if (at < 0) {
    const needsEarlier = !isNamed(target.selection) && !rootsOf(steps).some(isContainer);
    return { outcome: "found", choice, needsEarlier, warnings: needsEarlier ? compactionWarning(oldest) : [] };
  }
  const earlier = earlierChoices(deletions, target, series.slice(0, at + 1), choice);
  const around = isNamed(target.selection) ? withNeighbours(deletions, choice, steps) : undefined;
  if (around === "compacted") return { outcome: "compacted", needsEarlier: true };
  const first = around?.isCertain ? around.choice : choice;
  const choices = [first, ...(around?.isCertain === false ? [around.choice] : []), ...earlier];
  // A loop may have begun before the oldest revision.
  const pace = steps.slice(1).reduce((most, { distance }) => Math.max(most, distance), 0);
  const isAtEdge = oldest > 1 && unrelatedWrites(timeline, { from: oldest, to: first.revision + 1 }) <= pace;
  const isInside = rootsOf(steps).every((root) => root.isObserved && !isContainer(root));
  const mayBeLoop = isAtEdge && isInside;
  const needsEarlier = mayBeLoop || (isInside && hasNewNamespace(timeline, target));
  const isOpen = isInside ? !isNamed(target.selection) : hasPattern(first.target.selection);
  const unseen = isOpen || (mayBeLoop && steps.length > 1) ? compactionWarning(oldest) : [];
  // If a later deletion has been undone, this may be the same command again, which must not go on to older ones.
  const undone = at < series.length - 1 ? ["the last deletion has been undone, and this one is older"] : [];
  if (choices.length > 1 || undone.length > 0 || (mayBeLoop && mayBeCut(steps, oldest)))
    return { outcome: "ambiguous", choices, warnings: [...undone, ...unseen], needsEarlier };
  const warnings = [...leftOutWarnings(deletions, first, roots), ...unseen];
  return { outcome: "found", choice: first, warnings, needsEarlier };
}

/** Returns the deletions of a Namespace's contents up to its own, so that any key of it leads to the same finding. */
function deletionsUpTo(deletions: Deletions, { selects }: Target, namespace: Lifetime): Deletion[] {
  return deletions.all.filter(
    ({ root, nature, members }) => nature === "deliberate" && root.start <= namespace.start && members.some(selects),
  );
}

/** True if a selected Namespace was created in the oldest period. Its own deletion may have come just before that. */
function hasNewNamespace({ current, periods }: Timeline, { selection, includes }: Target): boolean {
  const { from, to } = periods.at(-1)!;
  if (from <= 1 || !("objects" in selection) || selection.objects.namespaces === undefined) return false;
  for (const [key, { createRevision }] of current)
    if (from <= createRevision && createRevision <= to && /\/namespaces\/[^/]+$/.test(key) && includes(key))
      return true;
  return false;
}

function hasPattern(selection: Selection): boolean {
  if (!("objects" in selection)) return false;
  const { namespaces = [], names = [] } = selection.objects;
  return [...namespaces, ...names].some((name) => name.includes("*"));
}

/** True if a loop's keys existed at the oldest revision, and one of its gaps is as long as that before its start. */
function mayBeCut(steps: readonly Step[], oldest: number): boolean {
  return (
    rootsOf(steps).every(({ createRevision }) => createRevision <= oldest) &&
    steps.some(({ revision }, i) => i > 0 && revision - steps[i - 1]!.revision > steps[0]!.revision - oldest)
  );
}

/** True if a deletion has left out a key that the selection, or what it selects, would bring back. */
function lacksKeys({ members, nature }: Deletion, { selection, selects }: Target): boolean {
  const isWanted = (each: Lifetime): boolean => each.isMissing && !each.isExcluded;
  if (!members.some((each) => isWanted(each) && (!each.isTransient || nature === "transient"))) return false;
  return members.some((each) => selects(each) && (each.isMissing || each === members[0] || isNamed(selection)));
}

/** Returns the readings that begin at earlier series, as far as those may be part of the last one. */
function earlierChoices(deletions: Deletions, target: Target, series: readonly Step[][], last: Choice): Choice[] {
  const covered = new Set(Array.from(last.members.lifetimes, ({ key }) => key));
  const adds = (root: Lifetime): boolean =>
    deletions
      .of(root)
      .members.some((each) => each.isMissing && !each.isTransient && !covered.has(each.key) && target.selects(each));
  const starts: Step[] = [];
  let isLinked = true;
  let firstCreation = Number.POSITIVE_INFINITY;
  for (let i = series.length - 1; i > 0; i--) {
    const [later, steps] = [series[i]!, series[i - 1]!];
    firstCreation = rootsOf(later).reduce((first, root) => Math.min(first, root.createRevision), firstCreation);
    // Keys that were all created after a deletion cannot have gone with it.
    isLinked &&= later[0]!.gap === "unclear" && firstCreation < steps.at(-1)!.revision;
    if (rootsOf(steps).some((root) => (isLinked || (isContainer(root) && target.selects(root))) && adds(root)))
      starts.push(steps[0]!);
  }
  // Of many, offer the oldest and those after the longest gaps.
  const likely = starts.slice(0, -1).sort((a, b) => b.distance - a.distance);
  const offered = [...likely.slice(0, READINGS_MAX - 2), ...starts.slice(-1)].sort((a, b) => b.revision - a.revision);
  const { timeline } = deletions;
  const revisions = offered.map(
    ({ revision }) => readableRevision(timeline, revision - 1) ?? timeline.periods.at(-1)!.from,
  );
  return [...new Set(revisions)]
    .map((revision) => choiceAt(deletions, target, revision))
    .filter(({ members }) => missingOf(members).some(({ key }) => !covered.has(key)));
}

/**
 * Names the missing keys that a reading leaves out although they are selected, or went at the same time. Those of a
 * restored Namespace or definition are counted in left-out.ts instead.
 */
function leftOutWarnings(deletions: Deletions, choice: Choice, selected: readonly Lifetime[]): string[] {
  const { members, revision } = choice;
  const counted = [...uncoveredContents(deletions, choice).values()].flat();
  const covered = new Set([...members.lifetimes, ...counted].map(({ key }) => key));
  const isLeftOut = (each: Lifetime): boolean =>
    each.isMissing && !each.isTransient && !each.isExcluded && !covered.has(each.key);
  const earlier = selected.filter((root) => root.start <= revision && isLeftOut(root));
  const roots = deletions.all.filter(({ nature }) => nature === "deliberate").map(({ root }) => root);
  const planned = new Set(Array.from(members.lifetimes, (each) => deletions.of(each).root));
  const named = new Set(earlier);
  const beside = seriesOf(stepsOf(deletions.timeline, roots, () => true))
    .map(rootsOf)
    .filter((series) => series.some((root) => planned.has(root)))
    .flatMap((series) =>
      series.flatMap((root) => (named.has(root) ? [] : deletions.of(root).members.filter(isLeftOut))),
    );
  const warnings: string[] = [];
  if (earlier.length > 0) {
    const { key, start } = earlier.at(-1)!;
    warnings.push(
      `${earlier.length} key(s) were deleted earlier and are left out; the last of them, ${key}, still existed at revision ${start - 1}`,
    );
  }
  if (beside.length > 0)
    warnings.push(
      `${beside.length} key(s) outside the selection ${beside[0]!.isObserved ? "went at about the same time" : "are missing too"}, such as ${beside[0]!.key}`,
    );
  return warnings;
}

function compactionWarning(oldest: number): string[] {
  return oldest > 1
    ? [`keys that were deleted up to revision ${oldest} are not seen, as that history was compacted`]
    : [];
}

/**
 * Returns the reading that adds what went with a named key. It is certain if one request deleted them all, or a series
 * emptied their folder.
 */
function withNeighbours(
  deletions: Deletions,
  named: Choice,
  steps: readonly Step[],
): { choice: Choice; isCertain: boolean } | "compacted" | undefined {
  const { timeline } = deletions;
  const root = steps.at(-1)!.roots[0]!;
  if (!root.isObserved || deletions.of(root).nature === "transient") return undefined;
  const isNeighbour = ({ path, isObserved }: Lifetime): boolean =>
    isObserved &&
    path?.root === root.path?.root &&
    path?.namespace === root.path?.namespace &&
    (path?.namespace !== undefined || path?.resource === root.path?.resource);
  const pool = deletions.all.filter(
    (each) => each.root === root || (each.nature === "deliberate" && isNeighbour(each.root)),
  );
  const folder = folderOf(root.key);
  const all = seriesOf(
    stepsOf(
      timeline,
      pool.map((each) => each.root),
      (key) => key.startsWith(folder),
    ),
  );
  const at = all.findIndex((each) => rootsOf(each).includes(root));
  const hasSurvivor = (under: string, revision: number): boolean => {
    for (const [key, { createRevision }] of timeline.current)
      if (key.startsWith(under) && createRevision <= revision) return true;
    return false;
  };
  // A loop on a busy cluster has unclear gaps. It is a possible reading if it has left nothing.
  let [from, to] = [at, at + 1];
  if (!hasSurvivor(folder, named.revision)) {
    const continues = (i: number, outer: number): boolean =>
      all[i]?.[0]?.gap === "unclear" &&
      rootsOf(all[outer]!).every(({ key }) => key.startsWith(folder)) &&
      rootsOf(all[i]!).some(({ createRevision }) => createRevision < all[i - 1]!.at(-1)!.revision);
    while (continues(from, from - 1)) from--;
    while (continues(to, to)) to++;
  }
  const series = all.slice(from, to).flat();
  const roots = rootsOf(series);
  const others = roots.filter(
    (each) => !named.members.lifetimes.has(each) && deletions.of(each).members.some(({ isMissing }) => isMissing),
  );
  const isAlike = ({ path }: Lifetime): boolean =>
    path?.resource === root.path?.resource || path?.name === root.path?.name;
  if (others.length === 0 || (others.length === 1 && !isAlike(others[0]!))) return undefined;
  const revision = readableRevision(timeline, series[0]!.revision - 1);
  if (revision === undefined) return "compacted";
  const choice = choiceAt(deletions, targetAround(named.target.selection, roots), revision);
  const inSeries = new Set(roots);
  const isExact = missingOf(choice.members).every((each) => inSeries.has(deletions.of(each).root));
  const isOneList = roots.every(({ path }) => path?.resource === root.path?.resource);
  const isEmptied = isOneList && !hasSurvivor(commonFolder(roots.map(({ key }) => key)), revision);
  return { choice, isCertain: to - from === 1 && isExact && (series.length === 1 || isEmptied) };
}
