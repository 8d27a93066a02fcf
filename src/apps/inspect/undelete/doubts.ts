/**
 * Checks a finding (find-deletion.ts) for what it may lack: a listed name, the start of an overlapping deletion, or
 * history that no source has. It does no I/O.
 */

import { isContainer } from "../rewind/resources.ts";
import type { ListedName } from "../selection/listed-names.ts";
import { selectionText } from "../selection/selection.ts";
import type { Discarded } from "../source/source.ts";
import { type Choice, choiceAt, type Target } from "./choice.ts";
import type { Deletions } from "./deletions.ts";
import { type Finding, findDeletion } from "./find-deletion.ts";
import { missingOf } from "./members.ts";
import { type Lifetime, readableRevision, type Timeline } from "./timeline.ts";

export function choicesOf(finding: Finding): readonly Choice[] {
  return finding.outcome === "found" ? [finding.choice] : finding.outcome === "ambiguous" ? finding.choices : [];
}

/** Returns a target for each listed name of which no choice covers a key. */
export function uncovered(choices: readonly Choice[], target: Target, names: readonly ListedName[]): Target[] {
  const covered = choices.flatMap(({ members }) => [...members.lifetimes]);
  return names
    .map(
      ({ selection, includes }): Target => ({
        selection,
        includes: (key) => includes(key) && target.includes(key),
        selects: (lifetime) => target.selects(lifetime) && includes(lifetime.key),
      }),
    )
    .filter(({ selects }) => !covered.some(selects));
}

export function existsNow({ current }: Timeline, { includes }: Target): boolean {
  for (const key of current.keys()) if (includes(key)) return true;
  return false;
}

/**
 * Searches for each of the `others` as if it had been given alone. The user has to confirm the finding, unless they
 * lack nothing. One revision cannot serve separate deletions, so each gets a reading of its own.
 */
export function withOthers(finding: Finding, deletions: Deletions, others: readonly Target[]): Finding {
  if (finding.outcome !== "found" && finding.outcome !== "ambiguous") return finding;
  const choices = [...choicesOf(finding)];
  const doubts: string[] = [];
  let { needsEarlier } = finding;
  for (const other of others) {
    const own = findDeletion(deletions, other);
    const lacking = choicesOf(own).filter(({ members }) => missingOf(members).length > 0);
    const text = selectionText(other.selection);
    needsEarlier ||= own.needsEarlier;
    choices.push(...lacking);
    if (lacking.length > 0) doubts.push(`${text} was deleted separately, and needs a command of its own`);
    else if (own.outcome === "compacted" || (own.outcome === "nothing" && !existsNow(deletions.timeline, other)))
      doubts.push(`found no deletion of ${text}`);
  }
  if (doubts.length === 0) return { ...finding, needsEarlier };
  return { outcome: "ambiguous", choices, warnings: [...finding.warnings, ...doubts], needsEarlier };
}

/**
 * A Namespace or definition takes seconds to go, and other keys are deleted meanwhile. A revision inside its deletion
 * cannot restore it, so the user is offered the one before.
 */
export function withOverlaps(finding: Finding, deletions: Deletions): Finding {
  if (finding.outcome !== "found" && finding.outcome !== "ambiguous") return finding;
  const choices: Choice[] = [];
  const doubts = new Set<string>();
  for (const late of choicesOf(finding)) {
    let choice = late;
    for (let root = begunRoot(choice, deletions); root !== undefined; root = begunRoot(choice, deletions)) {
      const revision = readableRevision(deletions.timeline, root.start - 1);
      if (revision === undefined) return { outcome: "compacted", needsEarlier: true };
      choice = choiceAt(deletions, choice.target, revision);
      doubts.add(`other keys were deleted while ${root.key} was, so they too get their values from before that`);
    }
    const newer = missingOf(late.members).filter(({ createRevision }) => createRevision > choice.revision);
    if (newer.length > 0)
      doubts.add(`${newer.length} key(s) did not exist yet and need a command of their own, such as ${newer[0]!.key}`);
    if (!choices.some(({ revision, target }) => revision === choice.revision && target === choice.target))
      choices.push(choice);
  }
  if (doubts.size === 0) return finding;
  return { ...finding, outcome: "ambiguous", choices, warnings: [...finding.warnings, ...doubts] };
}

/** Returns a container whose deletion had begun at a choice's revision, and took one of its missing keys later. */
function begunRoot({ members, revision }: Choice, deletions: Deletions): Lifetime | undefined {
  return missingOf(members)
    .filter(({ end }) => Number.isFinite(end))
    .map((each) => deletions.of(each).root)
    .find((root) => isContainer(root) && root.start <= revision);
}

/** Makes the user confirm a state that is merely the last one before a gap between the backup and later history. */
export function withGaps(finding: Finding, { periods }: Timeline, discarded: readonly Discarded[]): Finding {
  if (finding.outcome !== "found" && finding.outcome !== "ambiguous") return finding;
  const choices = choicesOf(finding);
  const doubts = periods.slice(1).flatMap(({ to }, i) => {
    const next = periods[i]!.from;
    const isUsed = choices.some(
      ({ revision, members }) => revision === to && !missingOf(members).every((each) => wasDiscarded(each, discarded)),
    );
    return isUsed && next > to + 1
      ? `no history covers the revisions between ${to} and ${next}, in which the deletion began: the values of revision ${to} may be outdated, and later keys are missing`
      : [];
  });
  if (doubts.length === 0) return finding;
  return {
    outcome: "ambiguous",
    choices,
    warnings: [...finding.warnings, ...doubts],
    needsEarlier: finding.needsEarlier,
  };
}

/** Says so if keys come from a state that a restore has left behind, perhaps on purpose. */
export function withDiscards(finding: Finding, discarded: readonly Discarded[]): Finding {
  if (finding.outcome !== "found") return finding;
  const keys = missingOf(finding.choice.members).filter((each) => wasDiscarded(each, discarded));
  if (keys.length === 0) return finding;
  const warning = `${keys.length} key(s) were not deleted, but discarded by a restore, such as ${keys[0]!.key}`;
  return { ...finding, warnings: [...finding.warnings, warning] };
}

/** True if a restore removed the key, which then has no deletion and no later value. */
function wasDiscarded({ createRevision, end }: Lifetime, discarded: readonly Discarded[]): boolean {
  return discarded.some(({ from, to }) => from <= createRevision && end === to + 1);
}

/** Warns if the values are merely the last that a source has from before the deletion. */
export function withUnseenEnd(finding: Finding, discarded: readonly Discarded[]): Finding {
  if (finding.outcome !== "found") return finding;
  const { members, revision } = finding.choice;
  if (missingOf(members).every((each) => each.isObserved || wasDiscarded(each, discarded))) return finding;
  const warning = `the source lacks the history from revision ${revision} to the deletion: values may be outdated, and keys that were created in between are missing`;
  return { ...finding, warnings: [...finding.warnings, warning] };
}
