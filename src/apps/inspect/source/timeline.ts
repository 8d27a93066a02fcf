/**
 * Maps a cluster's revisions to the backup histories that hold them. These functions are pure.
 *
 * A restore normally raises the revision, so the changes that it left behind keep revisions of their own, and stay
 * readable. If it does not, the restored cluster uses their revisions again, and only --history reaches them.
 *
 *   A  1 ────── 50 ────── 90              B was restored from revision 50 of A
 *   B                         1000 ──►    raised:      A has 1 to 90, B has 1000 and later
 *   B           50 ─────────────────►     not raised:  A has 1 to 49, B has 50 and later
 */
import type { Catalog, History } from "../../../recovery/backup/archive/catalog.ts";
import { historiesInLineage, type Lineage, parentOf, withTwins } from "../../../recovery/backup/lineage/lineage.ts";
import type { Outline } from "../../../recovery/backup/lineage/outline.ts";
import type { Discarded } from "./source.ts";

export interface Ancestor {
  readonly outline: Outline;
  /** The highest of its revisions that no later backup history of the lineage uses for other data. */
  readonly revisionMax: number;
}

/** A range of revisions, including both ends, that one backup history can restore. */
export interface Stretch {
  readonly history: History;
  readonly from: number;
  readonly to: number;
}

/** Returns a backup history, followed by the others of its lineage, newest first. */
export function ancestorsOf(lineage: Lineage, id: string): Ancestor[] {
  const ids = historiesInLineage(lineage, id);
  const related = lineage.outlines.filter((each) => ids.includes(each.id));
  // A wrong clock can put a restored history's ID before its parent's, so a recorded claim decides first.
  const claims = (claimant: Outline, { id: target }: Outline): boolean =>
    historiesInLineage(lineage, claimant.id).includes(target);
  const follows = (later: Outline, earlier: Outline): boolean =>
    claims(later, earlier) === claims(earlier, later) ? later.id > earlier.id : claims(later, earlier);
  const ancestors = related.map((outline): Ancestor => {
    const twins = withTwins(lineage, outline.id);
    const limits = related
      .filter((later) => outline.id !== id && !twins.includes(later.id) && follows(later, outline))
      .filter((later) => later.first.revision <= outline.end.revision)
      .map((later) => parentOf(later)?.revision ?? later.first.revision - 1);
    return { outline, revisionMax: Math.min(...limits) };
  });
  return ancestors.sort((a, b) =>
    a.outline.id === id || (b.outline.id !== id && follows(a.outline, b.outline)) ? -1 : 1,
  );
}

/** Returns what the lineage of a backup history can restore up to `revision`, oldest first and without overlap. */
export function timelineOf({ histories, lineage }: Catalog, id: string, revision: number): Stretch[] {
  const stretches: Stretch[] = [];
  for (const { outline, revisionMax } of ancestorsOf(lineage, id)) {
    const history = histories.find((each) => each.id === outline.id);
    for (const period of history?.periods ?? []) {
      const to = Math.min(period.to.revision, revisionMax, revision);
      let from = period.from.revision;
      for (const taken of [...stretches, { from: to + 1, to }].sort((a, b) => a.from - b.from)) {
        const end = Math.min(to, taken.from - 1);
        if (from <= end) stretches.push({ history: history!, from, to: end });
        from = Math.max(from, taken.to + 1);
      }
    }
  }
  return stretches.sort((a, b) => a.from - b.from);
}

/** Returns what the restores in the lineage of a backup history have discarded, if they raised the revision. */
export function discardedIn(lineage: Lineage, id: string): Discarded[] {
  const outlines = ancestorsOf(lineage, id).map(({ outline }) => outline);
  return outlines.flatMap(({ kind, end }) => {
    const next = outlines.findLast(({ first }) => first.revision > end.revision);
    if (kind !== "log" || next === undefined) return [];
    // If the next history has every write since the restore, nothing else can have removed a key in between.
    const isSeamless = next.notes.some(({ restoredRevision = 0 }) => next.first.revision <= restoredRevision);
    const kept = isSeamless ? 0 : parentOf(next)?.revision;
    return kept === undefined ? [] : { from: kept + 1, to: end.revision };
  });
}

/** Returns the backup histories that have restorable changes outside the lineage of `id`, or hidden by it. */
export function historiesBeside({ histories, lineage }: Catalog, id: string): History[] {
  const ancestors = ancestorsOf(lineage, id);
  return histories.filter(({ id: other, periods }) => {
    const revisionMax = ancestors.find(({ outline }) => outline.id === other)?.revisionMax ?? 0;
    return periods.some(({ to }) => to.revision > revisionMax);
  });
}
