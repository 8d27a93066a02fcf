/** Finds the keys that went with one that the user has named. It does no I/O. */
import { type Choice, choiceAt, targetAround } from "./choice.ts";
import type { Deletions } from "./deletions.ts";
import { rootsOf, type Step, seriesOf, stepsOf } from "./gaps.ts";
import { missingOf } from "./members.ts";
import { commonFolder, folderOf, type Lifetime, readableRevision } from "./timeline.ts";

/**
 * Returns the reading that adds what went with a named key. It is certain if one request deleted them all, or a series
 * emptied their folder.
 */
export function withNeighbours(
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
