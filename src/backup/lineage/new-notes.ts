/** Decides what a restore, a new history and an operator's choice record. Pure. */
import type { HistoryKind, Point } from "../archive/object-names.ts";
import { isAhead, looksRestored } from "./inferred-claims.ts";
import { hasLapsed, type Lineage, lineageOf, lineOf, nextSequence, withTwins } from "./lineage.ts";
import type { Claim, Note, Parent, Shipment } from "./note.ts";
import { historyOfOrigin, type Origin, type RestoreOrigin } from "./origin.ts";
import type { Outline } from "./outline.ts";

/** Whether a history's last segment ends in the member's own log. */
export type Comparison = "same" | "different" | "unknown";

/** What the writer of a new history knows. */
export interface Beginning {
  readonly clusterId: string;
  readonly kind: HistoryKind;
  readonly point: Pick<Point, "index" | "revision">;
  readonly origin?: Origin | undefined;
  /** The member was started with --force-new-cluster. */
  readonly isForced?: boolean;
  /** By history, for the logs with the same cluster ID. */
  readonly comparisons?: ReadonlyMap<string, Comparison>;
}

/**
 * A restore passes over every other head: the operator has chosen, by --history or by a time. With `isRewind`, the
 * parent's changes after the restored position are discarded on purpose too.
 */
export function restoreOrigin(lineage: Lineage, parent: Parent, isRewind: boolean): RestoreOrigin {
  const own = withTwins(lineage, parent.history);
  const sightings = lineage.outlines
    .filter(({ id }) => id === parent.history || lineage.heads.includes(id))
    .map(({ id, end }) => ({ history: id, end, isDiscarded: isRewind || !own.includes(id) }));
  return { kind: "restore", parent, sightings, sequence: nextSequence(lineage) };
}

/** The note that precedes a new history's first object. The first history of an archive needs none. */
export function originNote(outlines: readonly Outline[], beginning: Beginning): Note | undefined {
  if (outlines.length === 0) return undefined;
  const { origin, point } = beginning;
  const known = outlines.find(({ id }) => id === historyOfOrigin(origin));
  const lineage = lineageOf(outlines, known === undefined ? [] : [known.id]);
  const restore = origin?.kind === "restore" && known !== undefined ? origin : undefined;
  const direct = outlines.flatMap(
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

function ancestor({ id, end }: Outline, isCertain: boolean): Claim {
  return { history: id, relation: "ancestor", end, lapsesOn: "object", ...(isCertain ? {} : { isUncertain: true }) };
}

function restoreClaim(lineage: Lineage, target: Outline, { parent, sightings }: RestoreOrigin): Claim | undefined {
  const seen = sightings.find(({ history }) => history === target.id);
  // A recovery that did not read the archive may lack its last changes.
  if (seen === undefined)
    return target.id === parent.history ? ancestor(target, target.end.revision <= parent.revision) : undefined;
  // Changes that the parent took after the restore are missing here. The claim is then lapsed from the start.
  const hasForked = !seen.isDiscarded && hasLapsed({ end: seen.end, lapsesOn: "revision" }, target);
  return {
    history: target.id,
    relation: lineOf(lineage, parent.history).includes(target.id) ? "ancestor" : "rejected",
    end: hasForked ? seen.end : target.end,
    lapsesOn: "object",
  };
}

/** `known` is the history that the member last found its log in, if this archive has it. */
function claimOn(lineage: Lineage, target: Outline, beginning: Beginning, known?: Outline): Claim | undefined {
  const { origin, point, isForced, comparisons } = beginning;
  const comparison = comparisons?.get(target.id);
  const isHead = withTwins(lineage, target.id).some((id) => lineage.heads.includes(id));
  // The old volume of a cluster that was restored since proves only that it continues its own history.
  if (comparison === "same") return ancestor(target, true);
  // Nobody has chosen a follower's new copy over the archive's, which may be of another source, or have been promoted.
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

/** Adds what the claimed histories supersede, so that the line stays whole when an operator deletes one of them. */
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

/** Makes a history the only head, until another one gets a new revision. */
export function choiceNote(lineage: Lineage, chosen: string): Note {
  const line = lineOf(lineage, chosen);
  const claims = lineage.outlines
    .filter(({ id }) => id !== chosen)
    .map(
      ({ id, end }): Claim => ({
        history: id,
        relation: line.includes(id) ? "ancestor" : "rejected",
        end,
        lapsesOn: "revision",
      }),
    );
  return { kind: "choice", sequence: nextSequence(lineage), claims };
}

/** For histories that members of one cluster began at the same time, and whose log the claimant contains. */
export function duplicateNote(lineage: Lineage, duplicates: readonly Outline[]): Note {
  const direct = duplicates.map((each) => ancestor(each, true));
  return { kind: "duplicate", sequence: nextSequence(lineage), claims: withInherited(lineage, direct) };
}

/** For histories that members of one cluster have just begun, each without seeing the other. */
export function sameLogNote(lineage: Lineage, sameLog: readonly Shipment[]): Note {
  return { kind: "duplicate", sequence: nextSequence(lineage), claims: [], sameLog };
}

/** Stores what is inferred for a history of an earlier release, before retention removes the evidence. */
export function inferredNote(lineage: Lineage, id: string): Note | undefined {
  const own = lineage.outlines.find((each) => each.id === id);
  if (own?.isLegacy !== true || own.notes.some(({ kind }) => kind === "origin")) return undefined;
  const claims = lineage.links
    .filter(({ claimant, relation }) => claimant === id && relation === "ancestor")
    .map(({ claimant: _claimant, isInForce: _isInForce, ...claim }) => claim);
  return claims.length === 0 ? undefined : { kind: "origin", sequence: 0, claims };
}
