/**
 * Plans an undelete: finds the whole deletion that a selection was part of in a source, and checks each of its keys
 * against the live cluster. It writes nothing. A source (source.ts) is a live cluster, a snapshot file, a stopped data
 * directory or a backup archive. The command, its export and the console all use this plan.
 */
import { rootsOfCluster } from "../../kubernetes/object-key.ts";
import { formerRoots, kubernetesRoots, rootsInUse, rootsOfStates, severalClusters } from "../kubernetes-roots.ts";
import { EMPTY_PLAN, type Plan } from "../rewind/plan.ts";
import type { PlanItem } from "../rewind/wanted.ts";
import type { Selection as KeySelection } from "../selection/selection.ts";
import type { ScanOptions } from "../source/scan.ts";
import type { Source } from "../source/source.ts";
import type { LeftOut } from "./left-out.ts";
import { type Reading, readingsOf } from "./readings.ts";
import { searchHistory } from "./search.ts";
import { planCancellation, planItems } from "./wanted.ts";

export type Selection = KeySelection | { readonly namespace: string };

/**
 * The inherited `revision` option is the revision of `source` to restore from. It defaults to the last revision before
 * the deletion began. With a revision, keys that merely went at the same time as the selected ones are not added.
 */
export interface UndeleteOptions extends ScanOptions {
  readonly source: Source;
  /**
   * The live cluster to restore into, which may be the same object as `source`. If undefined, all selected keys count
   * as absent, and the plan must not be applied.
   */
  readonly cluster: Source | undefined;
  readonly selection: Selection;
  /** The key prefixes of the Kubernetes API servers, each with a trailing slash. Default: detected from the keys. */
  readonly roots?: readonly string[] | undefined;
  /** True if the user says that Kubernetes' controller manager is stopped, or has restarted since the deletion. */
  readonly isRestarted?: boolean | undefined;
}

export interface UndeletePlan extends Plan {
  /**
   * Only `found` has items. `ambiguous` has readings to choose from. `compacted` means that the deletion, if there was
   * one, began before the source's history. `nothing` means that there is no such deletion in a complete history, or no
   * such key at the given revision.
   */
  readonly outcome: "found" | "ambiguous" | "compacted" | "nothing";
  /** What is restored, which may be more than was selected, such as the Namespace that a Pod went with. */
  readonly selection: KeySelection;
  /** The source's revision that the values are from. */
  readonly revision: number;
  readonly timeMs: number | undefined;
  /** The oldest revision that was searched. 0 if the history is complete. */
  readonly compactRevision: number;
  /** True if history from before `compactRevision` could change the plan. */
  readonly needsEarlier: boolean;
  /** From the narrowest to the widest. The user has to confirm a single one, and the warnings say why. */
  readonly readings: readonly Reading[];
  /** How many of the covered keys exist in the cluster. They are left unchanged. */
  readonly existing: number;
  /** The keys of a restored Namespace or definition that stay missing, and are not among the items. */
  readonly leftOut: readonly LeftOut[];
}

export async function planUndelete(request: UndeleteOptions): Promise<UndeletePlan> {
  const { source, signal, onProgress } = request;
  const selection =
    "namespace" in request.selection ? { objects: { namespaces: [request.selection.namespace] } } : request.selection;
  const isGuessed = request.roots === undefined && "objects" in selection;
  const roots =
    request.roots ?? (await (isGuessed ? onlyCluster(request) : kubernetesRoots(source, { signal, onProgress })));
  const options = { ...request, selection, roots, isGuessed };
  const search = await searchHistory(options);
  const { finding, newestRevision, oldestRevision } = search;
  const plan: UndeletePlan = {
    ...EMPTY_PLAN,
    outcome: finding.outcome,
    selection,
    revision: request.revision ?? newestRevision,
    timeMs: undefined,
    compactRevision: oldestRevision > 1 ? oldestRevision : 0,
    needsEarlier: finding.needsEarlier && oldestRevision > 1,
    readings: [],
    existing: 0,
    leftOut: [],
  };
  if (finding.outcome === "ambiguous") {
    const times = await source.timesOf?.(finding.choices.map(({ revision }) => revision));
    return { ...plan, readings: readingsOf(finding.choices, times), warnings: finding.warnings };
  }
  if (finding.outcome !== "found")
    return { ...plan, existing: search.selectedCount, ...(await planCancellation(options, search)) };
  const { choice } = finding;
  const { revision } = choice;
  const planned = await planItems(options, search, choice);
  if (planned.items.length + planned.existing === 0) return { ...plan, outcome: "nothing" };
  return {
    ...plan,
    ...planned,
    selection: choice.target.selection,
    leftOut: search.leftOut,
    revision,
    timeMs: (await source.timesOf?.([revision]))?.get(revision),
    warnings: [...finding.warnings, ...planned.warnings],
  };
}

/** Returns the roots of the one control plane that exists or existed. Throws ToolError if there are several. */
async function onlyCluster({
  source,
  cluster,
  revision,
  signal,
  onProgress,
}: UndeleteOptions): Promise<readonly string[]> {
  const read = { signal, onProgress };
  const sources = [
    source,
    ...(cluster === undefined || (source.kind === "cluster" && revision === undefined) ? [] : [cluster]),
  ];
  const roots = await rootsOfStates(
    sources.map((each) => ({ source: each })),
    read,
  );
  const used = new Set<string>();
  for (const each of sources) for (const root of await rootsInUse(each, roots, read)) used.add(root);
  for (const root of await formerRoots(source, [...used].flatMap(rootsOfCluster), read)) used.add(root);
  if (used.size > 1) throw severalClusters([...used]);
  return used.size === 0 ? roots : rootsOfCluster([...used][0]!);
}

export interface Row {
  readonly key: string;
  readonly action: "restore" | "rebind" | "skip" | "refuse";
  readonly reason: string | undefined;
}

/** Describes an item in the words of an undelete. */
export function rowOf({ action, wanted, claimKey, revives, note, reason = note }: PlanItem): Row {
  const { key } = wanted.object;
  if (claimKey !== undefined && !revives) return { key, action: "rebind", reason: `to ${claimKey}` };
  return { key, action: action === "skip" || action === "refuse" ? action : "restore", reason };
}
