/** Reads as much of a source's history as is needed to find a deletion, or to cover a given revision. */
import { equalBytes } from "../../../base/bytes.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import { terminalText } from "../../../base/text/terminal-text.ts";
import { rootsOfCluster } from "../../kubernetes/object-key.ts";
import { formerRoots, rootsAmong, severalClusters } from "../kubernetes-roots.ts";
import { folderOf } from "../rewind/read-keys.ts";
import { isContainer } from "../rewind/resources.ts";
import { listedNames } from "../selection/listed-names.ts";
import { resolveSelection } from "../selection/resolve.ts";
import type { Scope } from "../selection/scope.ts";
import { type Selection, selectionText } from "../selection/selection.ts";
import { ALL_KEYS, coveredParts, type KeySpan, prefixSpan } from "../source/key-span.ts";
import { type ScanOptions, undefinedOnError } from "../source/scan.ts";
import type { Source } from "../source/source.ts";
import { type Choice, choiceAt, isNamed, type Target, targetAt } from "./choice.ts";
import { Deletions } from "./deletions.ts";
import {
  choicesOf,
  existsNow,
  uncovered,
  withDiscards,
  withGaps,
  withOthers,
  withOverlaps,
  withUnseenEnd,
} from "./doubts.ts";
import { type Finding, findDeletion } from "./find-deletion.ts";
import { APART_MS, isBreak } from "./gaps.ts";
import { type LeftOut, leftOutOf } from "./left-out.ts";
import { type CurrentKeys, currentKeys, TimelineReader } from "./read-timeline.ts";
import type { Lifetime } from "./timeline.ts";

export interface SearchOptions extends ScanOptions {
  readonly source: Source;
  readonly cluster: Source | undefined;
  readonly selection: Selection;
  readonly roots: readonly string[];
  /** True if the roots are those of the only control plane that is known so far. */
  readonly isGuessed: boolean;
}

export interface Search {
  readonly finding: Finding;
  readonly leftOut: readonly LeftOut[];
  readonly lifetimes: readonly Lifetime[];
  readonly scope: Scope;
  readonly target: Target;
  /** The ranges that were searched. */
  readonly spans: readonly KeySpan[];
  /** The cluster's keys in those ranges, at `currentRevision`. */
  readonly current: CurrentKeys;
  readonly currentRevision: number;
  /** How many of them the selection includes, whatever their labels. */
  readonly selectedCount: number;
  readonly newestRevision: number;
  readonly oldestRevision: number;
}

/** The resources that are written too often to decode each version in search of a `deletionTimestamp`. */
const BUSY_KEY = /\/(?:events|leases|masterleases|pods|minions|endpoints|endpointslices)\//;

export async function searchHistory(options: SearchOptions): Promise<Search> {
  const { source, cluster, selection, roots, revision, signal, onProgress } = options;
  const read = { signal, onProgress };
  const states = [{ source, revision }, ...(cluster === undefined || cluster === source ? [] : [{ source: cluster }])];
  const scope = await resolveSelection(selection, states, { ...read, roots });
  const allowed = await exclusionsOf(selection, (rest) => resolveSelection(rest, states, { ...read, roots }));
  const spans = await readableSpans(cluster ?? source, scope, historySpans(selection, scope, roots));
  const { revision: currentRevision } = await (cluster ?? source).view(spans[0]!, read);
  const isOwnHistory = cluster !== undefined && source.kind === "cluster";
  const { revision: sourceRevision } = await source.view(spans[0]!, read);
  const newestRevision = isOwnHistory ? Math.min(sourceRevision, currentRevision) : sourceRevision;
  const target = targetOf(selection, scope);
  const names = listedNames(selection, roots);
  const current = await currentKeys(cluster ?? source, spans, { ...read, revision: currentRevision });
  if (cluster === undefined) for (const key of current.keys()) if (target.includes(key)) current.delete(key);
  const reader = new TimelineReader({
    ...read,
    source,
    spans,
    roots,
    current,
    currentRevision: isOwnHistory ? currentRevision : undefined,
    isWatched: (key) => !BUSY_KEY.test(key) || (isNamed(selection) && target.includes(key)),
    isSelected: (key, entry) => target.includes(key) && scope.matches(entry),
    isAllowed: (key, entry) => allowed === undefined || (allowed.includes(key) && allowed.matches(entry)),
  });
  const result = (finding: Finding, deletions: Deletions): Search => {
    const leftOut = finding.outcome === "found" ? leftOutOf(deletions, finding.choice) : [];
    const oldestRevision = deletions.timeline.periods.at(-1)!.from;
    const selectedCount = [...current.keys()].filter(target.includes).length;
    const { lifetimes } = deletions.timeline;
    return {
      finding,
      leftOut,
      lifetimes,
      scope,
      target,
      spans,
      current,
      currentRevision,
      selectedCount,
      newestRevision,
      oldestRevision,
    };
  };
  // Rejects a future revision. A compacted one is an outcome.
  const isReadable =
    revision === undefined ||
    (await undefinedOnError("Compacted", source.count(spans[0]!, { revision, signal }))) !== undefined;
  /** Returns undefined if the periods so far do not reach the given revision. */
  const findingOf = async (deletions: Deletions): Promise<Finding | undefined> => {
    const { timeline } = deletions;
    if (!isReadable) return { outcome: "compacted", needsEarlier: false };
    if (revision !== undefined) {
      if (revision < timeline.periods.at(-1)!.from) return undefined;
      const choice = choiceAt(deletions, targetAt(deletions, target, revision), revision);
      const warnings = uncovered([choice], target, names)
        .filter((each) => !existsNow(timeline, each))
        .map((each) => `no object matches ${selectionText(each.selection)} at revision ${revision}`);
      return { outcome: "found", choice, warnings, needsEarlier: false };
    }
    const found = withOverlaps(findDeletion(deletions, target), deletions);
    const listed = withOthers(found, deletions, uncovered(choicesOf(found), target, names));
    const discarded = timeline.periods.length > 1 ? ((await source.discarded?.()) ?? []) : [];
    // Whoever gives --from has chosen that source, with its gaps.
    const finding = isOwnHistory
      ? withGaps(listed, timeline, discarded)
      : cluster
        ? withUnseenEnd(listed, discarded)
        : listed;
    rejectEncryptedContainer(finding, deletions);
    return withDiscards(finding, discarded);
  };
  /** The result so far, if it needs no older period for certain. */
  let enough: Search | undefined;
  for (let end: number | undefined = newestRevision; ;) {
    const former: string[] = [];
    try {
      // The caller has looked outside the roots in the newest period.
      if (options.isGuessed && end !== newestRevision)
        former.push(...(await formerRoots(source, roots, { ...read, revision: end })));
      end = await reader.readPeriod(end);
    } catch (error) {
      // A faulty backup must not block what the cluster's own history can undo.
      if (enough === undefined || signal?.aborted || !("warnings" in enough.finding)) throw error;
      const warnings = [...enough.finding.warnings, `earlier deletions are not seen: ${reasonOf(error)}`];
      return { ...enough, finding: { ...enough.finding, warnings } };
    }
    const deletions = new Deletions(await reader.timeline(revision === undefined));
    const keys = deletions.timeline.lifetimes.map(({ key }) => key);
    if (options.isGuessed) former.push(...rootsAmong(keys, roots));
    if (former.length > 0) throw severalClusters([roots[0]!, ...former]);
    const finding = await findingOf(deletions);
    if (finding === undefined) {
      end = revision!;
      continue;
    }
    // From a given revision, only what a Namespace or definition had lost before it is left to count.
    const isOpen =
      revision === undefined || choicesOf(finding).some(({ members }) => [...members.lifetimes].some(isContainer));
    const search = result(finding, deletions);
    if (end === undefined || !(finding.needsEarlier || (isOpen && (await mayContinue(finding, deletions, source)))))
      return search;
    enough = finding.needsEarlier ? undefined : search;
  }
}

/**
 * True if the period before the oldest one may hold a part of the same act. A compaction falls anywhere, so the search
 * always goes on into the backup, and there until it has all that is not clearly a separate act. Only a single object
 * that went on its own, and left neighbours, needs none of that.
 */
async function mayContinue(finding: Finding, { timeline }: Deletions, source: Source): Promise<boolean> {
  const choices = choicesOf(finding);
  const period = { from: timeline.periods.at(-1)!.from, to: Math.min(...choices.map(({ revision }) => revision)) };
  if (timeline.periods.length > 1 || source.kind !== "cluster") {
    const times = await source.timesOf?.([period.from, period.to]);
    return (
      times?.size === new Set([period.from, period.to]).size &&
      times.get(period.to)! - times.get(period.from)! <= APART_MS
    );
  }
  const isAlone = ({ target, members, revision }: Choice): boolean => {
    const lifetimes = [...members.lifetimes];
    const folders = new Set(lifetimes.filter(target.selects).map(({ key }) => folderOf(key)));
    for (const [key, { createRevision }] of timeline.current)
      if (createRevision <= revision) folders.delete(folderOf(key));
    return isNamed(target.selection) && !lifetimes.some(isContainer) && folders.size === 0;
  };
  return !(choices.every(isAlone) && isBreak(timeline, period));
}

function targetOf(selection: Selection, scope: Scope): Target {
  const text = "objects" in selection ? "" : rawText("key" in selection ? selection.key : selection.prefix);
  const includes = (key: string): boolean =>
    "objects" in selection ? scope.includes(key) : "key" in selection ? key === text : key.startsWith(text);
  return { selection, includes, selects: ({ isSelected }) => isSelected };
}

/** Returns the scope of all objects but the excluded ones. Exclusions also hold for what went with the selection. */
async function exclusionsOf(
  selection: Selection,
  resolve: (selection: Selection) => Promise<Scope>,
): Promise<Pick<Scope, "includes" | "matches"> | undefined> {
  if (!("objects" in selection)) return undefined;
  const { excludedKinds, excludedNames, excludedLabels, excludedNamespaces } = selection.objects;
  if ((excludedKinds ?? excludedNames ?? excludedLabels ?? excludedNamespaces) === undefined) return undefined;
  const rest = await resolve({ objects: { excludedKinds, excludedNames, excludedLabels } });
  const hidden = excludedNamespaces && (await resolve({ objects: { namespaces: excludedNamespaces } }));
  return { includes: (key) => rest.includes(key) && !hidden?.includes(key), matches: rest.matches };
}

/**
 * Returns the ranges in which other parts of the deletion may be: all of a Kubernetes cluster that the selection
 * touches, and the top folder of a single key.
 */
function historySpans(selection: Selection, { bounds }: Scope, roots: readonly string[]): KeySpan[] {
  const touched = roots.filter((root) => coveredParts(prefixSpan(root), [bounds]).length > 0);
  const spans = [bounds, ...touched.flatMap(rootsOfCluster).map(prefixSpan)];
  if ("key" in selection && touched.length === 0)
    spans.push(prefixSpan(/^\/?[^/]+\/|^\/?/.exec(rawText(selection.key))![0]));
  const merged: KeySpan[] = [];
  // Each range costs a replay of the history, so join those that touch.
  for (const span of coveredParts(ALL_KEYS, spans)) {
    const last = merged.at(-1);
    if (last?.to !== undefined && equalBytes(last.to, span.from))
      merged[merged.length - 1] = { from: last.from, to: span.to };
    else merged.push(span);
  }
  return merged;
}

/** Rejects with `PermissionDenied` unless the user may read all of the selection. */
async function readableSpans(source: Source, scope: Scope, wanted: readonly KeySpan[]): Promise<KeySpan[]> {
  if ((await source.view(scope.bounds)).isPartial) for (const span of scope.spans) await source.count(span);
  const views = await Promise.all(wanted.map((span) => undefinedOnError("PermissionDenied", source.view(span))));
  return views.flatMap((view) => view?.spans ?? []);
}

/**
 * Throws for an encrypted Namespace or definition, whose `deletionTimestamp` cannot be read. Its last version is always
 * terminating, so restoring that would make Kubernetes delete its contents again.
 */
function rejectEncryptedContainer(finding: Finding, { timeline }: Deletions): void {
  const choices = choicesOf(finding);
  const hidden = timeline.lifetimes.find(
    (each) =>
      isContainer(each) &&
      each.isEncrypted &&
      each.isObserved &&
      choices.some(({ members }) => members.lifetimes.has(each)),
  );
  if (hidden !== undefined)
    throw new ToolError(
      `${terminalText(hidden.key)} is encrypted, so the start of its deletion cannot be found; give --encryption-provider-config, or choose a revision or a time`,
    );
}
