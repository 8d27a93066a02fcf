/**
 * Finds the heads of an archive's lineages (ADR 0055). A lineage is a chain of backup histories
 * (`recovery/backup/archive/catalog.ts`), each restored from the previous one. A "claim" states that one history
 * supersedes another, and lapses if that other history grows afterwards. Claims are recorded in the archive's "notes"
 * (`note.ts`), or else inferred. These functions are pure.
 *
 *   A ──restore──► B ──restore──► C           one head, C: its end is the newest state
 *   A ──restore──► B, and A continues         two heads: B's claim on A has lapsed
 *   A, and E after a restart without data     two heads: E claims nothing
 *   A and A', started at once by two members  one head: the one that is further ahead
 *
 * A history is a head unless a claim on it is in force. Only an archive with exactly one head has a newest state.
 */
import { comparePositions } from "../archive/object-names.ts";
import { inferredSuccession, inferredTwin } from "./inferred-claims.ts";
import type { Claim, Parent } from "./note.ts";
import type { Outline } from "./outline.ts";

export interface Link extends Claim {
  readonly claimant: string;
  readonly isInForce: boolean;
}

export interface Lineage {
  readonly outlines: readonly Outline[];
  /** The IDs of the candidate backup histories that no other history supersedes, oldest first. */
  readonly heads: readonly string[];
  readonly links: readonly Link[];
}

/**
 * Computes the heads, and the links (all claims, each with whether it is in force). Only a backup history that has or
 * had a database snapshot is a candidate for a head, but those in `assumed` count even if they have none yet.
 */
export function lineageOf(stored: readonly Outline[], assumed: readonly string[] = []): Lineage {
  const outlines = stored.map((each) => (assumed.includes(each.id) ? { ...each, isCandidate: true } : each));
  const candidates = outlines.filter(({ isCandidate }) => isCandidate);
  const recorded = [...recordedLinks(outlines), ...sameLogLinks(candidates)];
  // Infer claims only on histories without a recorded claim or operator choice. A record is better evidence, even after
  // it has lapsed.
  const unrecorded = candidates.filter(
    (each) => chosenSequence(each) < 0 && !recorded.some(({ history }) => history === each.id),
  );
  const links = [...recorded, ...inferredLinks(candidates, unrecorded, inferredSuccession)];
  const remaining = unsuperseded(candidates, links);
  links.push(...inferredLinks(remaining, remaining, inferredTwin));
  const heads = unsuperseded(candidates, links);
  // Notes that were written concurrently can contradict each other and leave no head. All candidates are then heads.
  return { outlines, heads: (heads.length > 0 ? heads : candidates).map(({ id }) => id), links };
}

function recordedLinks(outlines: readonly Outline[]): Link[] {
  return outlines.flatMap(({ id: claimant, isCandidate, notes }) =>
    notes.flatMap(({ sequence, claims }) =>
      claims.flatMap((claim) => {
        const target = outlines.find(({ id }) => id === claim.history);
        if (target === undefined) return [];
        const isInForce = isCandidate && sequence > chosenSequence(target) && !hasLapsed(claim, target);
        return { ...claim, claimant, isInForce };
      }),
    ),
  );
}

/**
 * If two backup histories hold the same Raft log, the longer one supersedes the shorter one, as long as the same
 * process still uploads the shorter one.
 */
function sameLogLinks(candidates: readonly Outline[]): Link[] {
  const isFurther = (a: Outline, b: Outline): boolean =>
    a.end.index === b.end.index ? a.id > b.id : a.end.index > b.end.index;
  return candidates
    .flatMap(({ notes }) => notes)
    .flatMap(({ sequence, sameLog = [] }) => {
      const copies = candidates.filter(({ id }) => sameLog.some(({ history }) => history === id));
      return copies
        .filter(({ id, tip }) => sameLog.some(({ history, writer }) => history === id && writer === tip?.writer))
        .flatMap((target) =>
          copies
            .filter((claimant) => isFurther(claimant, target))
            .map(
              ({ id: claimant }): Link => ({
                claimant,
                history: target.id,
                relation: "ancestor",
                end: target.end,
                lapsesOn: "object",
                isInForce: sequence > chosenSequence(target),
              }),
            ),
        );
    });
}

/**
 * Returns the sequence number of the latest note in which an operator chose this backup history, or -1. A choice
 * overrules all earlier claims on the history. A damaged note counts, because it may have been a choice.
 */
function chosenSequence({ notes }: Outline): number {
  const choices = notes.filter(({ kind }) => kind === "choice" || kind === "damaged");
  return Math.max(-1, ...choices.map(({ sequence }) => sequence));
}

export function hasLapsed(claim: Pick<Claim, "end" | "lapsesOn">, { end }: Outline): boolean {
  if (claim.lapsesOn === "object") return comparePositions(end, claim.end) > 0;
  // Require a higher index too. A revision recorded while the uploading member was catching up is a lower bound, so it
  // can grow without a new entry.
  return end.index > claim.end.index && end.revision > claim.end.revision;
}

function inferredLinks(
  claimants: readonly Outline[],
  targets: readonly Outline[],
  infer: (pair: { readonly claimant: Outline; readonly target: Outline }) => Claim | undefined,
): Link[] {
  return claimants.flatMap((claimant) =>
    targets.flatMap((target) => {
      const claim = claimant === target ? undefined : infer({ claimant, target });
      return claim === undefined ? [] : { ...claim, claimant: claimant.id, isInForce: true };
    }),
  );
}

function unsuperseded(candidates: readonly Outline[], links: readonly Link[]): Outline[] {
  return candidates.filter(({ id }) => !links.some(({ history, isInForce }) => isInForce && history === id));
}

/**
 * Returns the IDs in a backup history's lineage: the history, its ancestors, and their twins (the other kind of backup
 * of the same cluster).
 */
export function historiesInLineage({ links }: Lineage, id: string): string[] {
  const related = new Set([id]);
  for (const each of related)
    for (const { claimant, history, relation } of links) {
      if (claimant === each && relation !== "rejected") related.add(history);
      if (history === each && relation === "twin") related.add(claimant);
    }
  return [...related];
}

/**
 * Returns the ID of a backup history, and those of its twins: the other kind of backup (log or snapshots) of the same
 * cluster.
 */
export function withTwins({ links }: Lineage, id: string): string[] {
  const twins = links.filter(({ relation, isInForce }) => relation === "twin" && isInForce);
  return [
    id,
    ...twins.flatMap(({ claimant, history }) => (claimant === id ? history : history === id ? claimant : [])),
  ];
}

/**
 * Returns the backup histories that are superseded only by an uncertain inference that this history, or its twin,
 * continues them.
 */
export function uncertainAncestors(lineage: Lineage, id: string): string[] {
  const own = withTwins(lineage, id);
  const inForce = lineage.links.filter(({ isInForce }) => isInForce);
  const guessed = inForce.filter(({ claimant, isUncertain }) => isUncertain && own.includes(claimant));
  return [...new Set(guessed.map(({ history }) => history))].filter((history) =>
    inForce.every((link) => link.history !== history || link.isUncertain),
  );
}

export function parentOf({ notes }: Outline): Parent | undefined {
  return notes.find(({ kind }) => kind === "origin")?.parent;
}

export function nextSequence({ outlines }: Lineage): number {
  return 1 + Math.max(0, ...outlines.flatMap(({ notes }) => notes.map(({ sequence }) => sequence)));
}
