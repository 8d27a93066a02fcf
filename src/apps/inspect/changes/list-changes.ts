/**
 * Lists what changed since a time, for `history --since` and the console's Activity. A change is listed unless it is
 * known to be older, and the result says in which ways the list may differ from the window.
 */
import { latin1, latin1Bytes } from "../../../base/bytes.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import { momentText, pointText } from "../../../recovery/backup/moment.ts";
import { DEFAULT_ROOTS, type ObjectKey } from "../../kubernetes/object-key.ts";
import { kubernetesRoots } from "../kubernetes-roots.ts";
import { readablePart, type Scope, type Undecided } from "../selection/scope.ts";
import type { Selection } from "../selection/selection.ts";
import { historyLimit } from "../source/history-limit.ts";
import { progressCounter, type ScanOptions } from "../source/scan.ts";
import type { ReplayVisitor, Source, WindowTimes } from "../source/source.ts";
import { ChangeDescriber, type ListedChange } from "./describe-change.ts";
import { renewalBefore } from "./lease-start.ts";
import { type Gap, replayRange } from "./replay-range.ts";

export interface ChangeQuery extends ScanOptions {
  readonly sinceMs: number;
  /** The end of the window, if the source was opened at a time. */
  readonly untilMs?: number | undefined;
  readonly selection: Selection;
  readonly scope: Scope;
  /** Reports only this many of the newest changes, at the end. 0 or absent reports each one as it is read. */
  readonly limit?: number | undefined;
  readonly onChange: (change: ListedChange) => void;
}

export interface ChangeSummary {
  /** The changes that were found, without the routine ones. The limit may have left out some. */
  readonly changes: number;
  readonly events: number;
  readonly renewals: number;
  /** The last revision that was read. */
  readonly revision: number;
  readonly gaps: readonly Gap[];
  /** True if the list has every selected change of the window. */
  readonly isComplete: boolean;
  readonly isPartial: boolean;
  /** Clauses that say what is missing or uncertain. */
  readonly warnings: readonly string[];
  readonly undecided: readonly (Undecided & { readonly key: Uint8Array })[];
}

/** Revision 1 is the empty store. */
const FIRST_WRITE = 2;
const NO_EARLIER_LABELS: Undecided = { reason: "its labels before the change were compacted" };

export async function listChanges(source: Source, query: ChangeQuery): Promise<ChangeSummary> {
  const { sinceMs, selection, signal, limit = 0, onChange } = query;
  const view = await source.view(query.scope.bounds, { signal });
  const scope = readablePart(query.scope, view);
  const revision = query.revision ?? view.revision;
  const found = await source.timesSince?.(sinceMs, revision);
  const times = typeof found === "string" ? undefined : found;
  const roots = scope.roots ?? ("key" in selection ? DEFAULT_ROOTS : await kubernetesRoots(source, { signal }));
  const describer = new ChangeDescriber({ roots, times, isNamed: namedBy(selection) });
  const hasLabels =
    "objects" in selection && (selection.objects.labels ?? selection.objects.excludedLabels) !== undefined;
  const counts = { changes: 0, events: 0, renewals: 0 };
  const doubts = { inexact: 0, unreadable: 0 };
  const undecided = new Map<string, Undecided>();
  const count = progressCounter(query);
  let newest: ListedChange[] = [];
  const visit: ReplayVisitor = (entry, previous) => {
    count();
    if (!scope.includes(entry.key)) return;
    if (hasLabels) {
      const old = previous();
      const match = old === undefined && entry.version === 0 ? NO_EARLIER_LABELS : scope.matches(old, entry);
      if (typeof match === "object") undecided.set(latin1(entry.key), match);
      if (match !== true) return;
    }
    const change = describer.describe(entry, previous);
    counts[typeof change === "string" ? change : "changes"]++;
    if (typeof change === "string") return;
    if (change.timeMs === undefined) doubts.inexact++;
    if (change.isUnreadable) doubts.unreadable++;
    if (limit === 0) onChange(change);
    else if (newest.push(change) > 2 * limit) newest = newest.slice(-limit);
  };
  let before = times?.before;
  // The Leases decide only about the revisions from before the backup began.
  const undated = Math.min(revision, times?.stamps[0]?.revision ?? revision);
  if (undated >= FIRST_WRITE)
    for (const root of roots)
      before ??= (await renewalBefore(source, { root, timeMs: sinceMs }, { revision: undated, signal }))?.revision;
  const from = Math.max(FIRST_WRITE, (before ?? 0) + 1);
  // A restore raises the revision, and those that it skips never existed.
  const gaps = (await replayRange(source, view.spans, { from, revision, signal }, visit)).filter(
    (gap) => !times?.restores.some(({ end, start }) => end.revision < gap.from && gap.to < start.revision),
  );
  for (const change of newest.slice(-limit)) onChange(change);

  const missing = [
    ...(await gapWarnings(source, gaps)),
    ...restoreWarnings(times, query),
    ...(source.kind === "archive" && times !== undefined ? endWarnings(times, query) : []),
    ...(limit > 0 && counts.changes > limit
      ? [`only the newest ${limit} of ${counts.changes} changes are listed`]
      : []),
  ];
  const warnings = [...missing];
  if (times === undefined) {
    const reason = typeof found === "string" ? found : "only a backup records them";
    const start =
      before === undefined
        ? "the list has all retained changes, also older ones"
        : "the list begins at the last renewal of a control plane Lease before the window";
    warnings.push(`exact times are unknown, so ${start}: ${reason}`);
  } else if (doubts.inexact > 0)
    warnings.push(`the backup has no exact time for ${doubts.inexact} change(s), which may be older than the window`);
  if (doubts.unreadable > 0)
    warnings.push(
      `${doubts.unreadable} change(s) have no manager, as the object is encrypted or damaged; --encryption-provider-config decrypts`,
    );
  return {
    ...counts,
    revision,
    gaps,
    isComplete: missing.length === 0 && undecided.size === 0 && !scope.isPartial,
    isPartial: scope.isPartial,
    warnings,
    undecided: Array.from(undecided, ([key, { reason }]) => ({ key: latin1Bytes(key), reason })),
  };
}

/** Returns whether the selection asks for an object's resource by its kind, or by a key or prefix inside it. */
function namedBy(selection: Selection): (object: ObjectKey) => boolean {
  if ("objects" in selection) {
    const { kinds = ["*"] } = selection.objects;
    return () => !kinds.includes("*");
  }
  const text = `${rawText("key" in selection ? selection.key : selection.prefix)}/`;
  return ({ resourcePrefix }) => text.startsWith(resourcePrefix);
}

async function gapWarnings(source: Source, gaps: readonly Gap[]): Promise<string[]> {
  if (gaps.length === 0) return [];
  const ranges = gaps.map(({ from, to }) => `${from} to ${to}`).join(", ");
  const limit = await historyLimit(source);
  return [
    `the list lacks revisions ${ranges}, which may be in the window${limit ? `: ${limit.message}; ${limit.hint}` : ""}`,
  ];
}

function restoreWarnings(
  times: WindowTimes | undefined,
  { untilMs = Number.POSITIVE_INFINITY }: ChangeQuery,
): string[] {
  return (times?.restores ?? [])
    .filter(({ end }) => end.timeMs < untilMs)
    .map(({ revision, start, end }) => {
      const undone = start.revision > end.revision ? "undid the listed" : "undid unlisted";
      const effect = end.revision > revision ? `, which ${undone} changes up to revision ${end.revision}` : "";
      return `the backup has nothing from ${momentText(end.timeMs)} to ${momentText(start.timeMs)}, when the cluster was restored to revision ${revision}${effect}`;
    });
}

function endWarnings({ end }: WindowTimes, { sinceMs, untilMs, revision }: ChangeQuery): string[] {
  if (revision !== undefined || (untilMs !== undefined && untilMs <= end.timeMs)) return [];
  const where = end.timeMs < sinceMs ? "before the window begins" : "and later changes are not listed";
  return [`the backup ends at ${pointText(end)}, ${where}`];
}
