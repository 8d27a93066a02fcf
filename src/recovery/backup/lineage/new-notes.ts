/**
 * Builds the lineage notes (`note.ts`) that record a restore, a new backup history, or an operator's choice of history.
 * These functions are pure.
 *
 * `lineage.ts` defines claims. An "origin" records where a data directory's data came from (`origin.ts`).
 */
import type { HistoryKind, Point } from "../archive/object-names.ts";
import { isAhead, looksRestored } from "./inferred-claims.ts";
import { hasLapsed, historiesInLineage, type Lineage, lineageOf, nextSequence, withTwins } from "./lineage.ts";
import type { Claim, Note, Parent, Shipment } from "./note.ts";
import { historyOfOrigin, type Origin, type RestoreOrigin } from "./origin.ts";
import type { Outline } from "./outline.ts";

/** Whether the last uploaded entries of a backup history match the member's own Raft log. */
export type Comparison = "same" | "different" | "unknown";

/** The facts that the writer of a new backup history knows about its cluster. */
export interface Beginning {
  readonly clusterId: string;
  readonly kind: HistoryKind;
  readonly point: Pick<Point, "index" | "revision">;
  readonly origin?: Origin | undefined;
  /** The peer and client URLs of the cluster's members. */
  readonly addresses?: readonly string[];
  /** True if the member was started with --force-new-cluster. */
  readonly isForced?: boolean;
  /**
   * The result of comparing the member's Raft log with each log history of the same cluster ID, keyed by history ID.
   */
  readonly comparisons?: ReadonlyMap<string, Comparison>;
}

/**
 * Returns the origin to store in a restored data directory. A restore discards every other head, because the operator
 * has made a choice, with --history or with a time. With `isRewind`, the parent history's changes after the restored
 * position are also discarded on purpose.
 */
export function restoreOrigin(lineage: Lineage, parent: Parent, isRewind: boolean): RestoreOrigin {
  const own = withTwins(lineage, parent.history);
  const sightings = lineage.outlines
    .filter(({ id }) => id === parent.history || lineage.heads.includes(id))
    .map(({ id, end }) => ({ history: id, end, isDiscarded: isRewind || !own.includes(id) }));
  return { kind: "restore", parent, sightings, sequence: nextSequence(lineage) };
}

/**
 * Returns the note to write before the first object of a new backup history. The first history in an archive needs
 * none.
 */
export function originNote(outlines: readonly Outline[], beginning: Beginning): Note | undefined {
  if (outlines.length === 0) return undefined;
  const { origin, point } = beginning;
  const known = outlines.find(({ id }) => id === historyOfOrigin(origin));
  const lineage = lineageOf(outlines, known === undefined ? [] : [known.id]);
  const restore = origin?.kind === "restore" && known !== undefined ? origin : undefined;
  const targets = runsElsewhere(beginning)
    ? outlines.filter(({ id }) => beginning.comparisons?.get(id) === "same")
    : outlines;
  const direct = targets.flatMap(
    (each) => (restore ? restoreClaim(lineage, each, restore) : claimOn(lineage, each, beginning, known)) ?? [],
  );
  const isEmpty = origin?.kind === "empty" || (direct.length === 0 && point.revision <= 1);
  return {
    kind: "origin",
    sequence: restore?.sequence ?? nextSequence(lineage),
    claims: withInherited(lineage, direct),
    parent: restore?.parent,
    beganEmpty: isEmpty ? true : undefined,
  };
}

/**
 * True if a restored cluster has none of its source's addresses. It may be a copy for a test, whose source still runs,
 * so it supersedes only histories of its own Raft log. If it does replace the source, the operator chooses it.
 */
function runsElsewhere({ origin, addresses: own = [] }: Beginning): boolean {
  const source = origin?.kind === "history" ? [] : (origin?.addresses ?? []);
  return source.length > 0 && own.length > 0 && !own.some((url) => source.includes(url));
}

function ancestor({ id, end }: Outline, isCertain: boolean): Claim {
  return { history: id, relation: "ancestor", end, lapsesOn: "object", ...(isCertain ? {} : { isUncertain: true }) };
}

function restoreClaim(lineage: Lineage, target: Outline, { parent, sightings }: RestoreOrigin): Claim | undefined {
  const seen = sightings.find(({ history }) => history === target.id);
  // A recovery that did not read the archive may lack the parent history's last changes.
  if (seen === undefined)
    return target.id === parent.history ? ancestor(target, target.end.revision <= parent.revision) : undefined;
  // If the parent history got new revisions after the restore, the restored cluster lacks them. The claim then names
  // the end that the restore saw, so it has already lapsed, and the parent stays a head.
  const hasForked = !seen.isDiscarded && hasLapsed({ end: seen.end, lapsesOn: "revision" }, target);
  return {
    history: target.id,
    relation: historiesInLineage(lineage, parent.history).includes(target.id) ? "ancestor" : "rejected",
    end: hasForked ? seen.end : target.end,
    lapsesOn: "object",
  };
}

/**
 * Returns the new backup history's claim to supersede `target`, if any. `known` is the history in which the member last
 * found its own Raft log, if this archive has that history.
 */
function claimOn(lineage: Lineage, target: Outline, beginning: Beginning, known?: Outline): Claim | undefined {
  const { origin, point, isForced, comparisons } = beginning;
  const comparison = comparisons?.get(target.id);
  const isHead = withTwins(lineage, target.id).some((id) => lineage.heads.includes(id));
  // A matching log justifies a claim on this history only. The member may be an old volume of a cluster that has since
  // been restored.
  if (comparison === "same") return ancestor(target, true);
  // An empty cluster supersedes nothing. Nor does the new copy of a standby supersede a history of another cluster ID:
  // no operator chose that, and the history may be of another source or of a promoted standby.
  if (origin?.kind === "empty" || (origin?.kind === "copy" && target.clusterId !== beginning.clusterId))
    return undefined;
  const mayContinue = isForced === true || (comparison === "unknown" && isAhead(point, target.end));
  if (origin?.kind === "history") return target === known && mayContinue ? ancestor(target, false) : undefined;
  if (!isHead) return undefined;
  if (origin !== undefined) return ancestor(target, false);
  if (comparison !== undefined) return mayContinue ? ancestor(target, false) : undefined;
  const hasTwin = lineage.outlines.some(
    ({ id, clusterId, kind }) =>
      lineage.heads.includes(id) && clusterId === beginning.clusterId && kind !== beginning.kind,
  );
  return looksRestored(point) && !hasTwin ? ancestor(target, false) : undefined;
}

/**
 * Adds claims on everything that the claimed histories supersede, so that the lineage stays connected if an operator
 * deletes one of them.
 */
function withInherited(lineage: Lineage, direct: readonly Claim[]): Claim[] {
  const claims = new Map(direct.map((claim) => [claim.history, claim]));
  const add = (from: Claim, { history, relation, end, lapsesOn }: Claim): void => {
    const isRejected = from.relation === "rejected" || relation === "rejected";
    if (!claims.has(history))
      claims.set(history, { history, relation: isRejected ? "rejected" : "ancestor", end, lapsesOn });
  };
  for (const claim of claims.values())
    for (const link of lineage.links.filter(({ isInForce }) => isInForce)) {
      if (link.claimant === claim.history) add(claim, link);
      else if (link.history === claim.history && link.relation === "twin")
        add(claim, ancestor(lineage.outlines.find(({ id }) => id === link.claimant)!, true));
    }
  return [...claims.values()];
}

/** Returns the note that makes a backup history the only head, until another history gets a new revision. */
export function choiceNote(lineage: Lineage, chosen: string): Note {
  const related = historiesInLineage(lineage, chosen);
  const claims = lineage.outlines
    .filter(({ id }) => id !== chosen)
    .map(
      ({ id, end }): Claim => ({
        history: id,
        relation: related.includes(id) ? "ancestor" : "rejected",
        end,
        lapsesOn: "revision",
      }),
    );
  return { kind: "choice", sequence: nextSequence(lineage), claims };
}

/**
 * Returns the note that supersedes duplicates: backup histories that other members of the cluster started at the same
 * time, and whose log this history contains.
 */
export function duplicateNote(lineage: Lineage, duplicates: readonly Outline[]): Note {
  const direct = duplicates.map((each) => ancestor(each, true));
  return { kind: "duplicate", sequence: nextSequence(lineage), claims: withInherited(lineage, direct) };
}

/**
 * Returns the note that records that several backup histories hold the same log. Members of one cluster have just
 * started them, each without seeing the others.
 */
export function sameLogNote(lineage: Lineage, sameLog: readonly Shipment[]): Note {
  return { kind: "duplicate", sequence: nextSequence(lineage), claims: [], sameLog };
}

/**
 * Returns a note with the inferred claims of a backup history from an earlier release, so that they survive when
 * retention removes the evidence.
 */
export function inferredNote(lineage: Lineage, id: string): Note | undefined {
  const own = lineage.outlines.find((each) => each.id === id);
  if (own?.isLegacy !== true || own.notes.some(({ kind }) => kind === "origin")) return undefined;
  const claims = lineage.links
    .filter(({ claimant, relation }) => claimant === id && relation === "ancestor")
    .map(({ claimant: _claimant, isInForce: _isInForce, ...claim }) => claim);
  return claims.length === 0 ? undefined : { kind: "origin", sequence: 0, claims };
}
