/**
 * The wanted state of a revert: the selected keys as they were in an earlier state. That is read from a source
 * (source.ts), which may be the cluster itself.
 */
import { equalBytes, keyAfter } from "../../../base/bytes.ts";
import { rawText } from "../../../base/text/raw-text.ts";
import { EtcdError } from "../../../client/errors.ts";
import { DEFAULT_ROOTS } from "../../kubernetes/object-key.ts";
import { mergeDifferences } from "../diff.ts";
import { keyHistory } from "../history.ts";
import { rootsOfStates } from "../kubernetes-roots.ts";
import { scanScope } from "../selection/resolve.ts";
import { asScope, readablePart, type Scope } from "../selection/scope.ts";
import { ALL_KEYS, type KeySpan } from "../source/key-span.ts";
import type { ScanOptions } from "../source/scan.ts";
import type { Entry, Source } from "../source/source.ts";
import { WantedState } from "./differences.ts";
import { type Plan, type PlanOptions, planWanted } from "./plan.ts";
import { readObjects } from "./read-keys.ts";
import { mayBeObject, storedObject } from "./stored-object.ts";
import { isWritten } from "./wanted.ts";
import { requireUnchanged } from "./writer.ts";

/** The inherited `revision` option is the revision of `source` to revert to. */
export interface RevertOptions extends ScanOptions, Pick<PlanOptions, "isRestarted"> {
  readonly source: Source;
  /** The live cluster to revert. It may be the same object as `source`. */
  readonly cluster: Source;
  /** The keys to revert: a range, or a resolved selection. */
  readonly span: KeySpan | Scope;
  /** If true, deletes the keys that did not exist in the earlier state. By default they are skipped. */
  readonly deletesNew?: boolean | undefined;
  /**
   * If set, planning rejects with ConflictError if a key to be written has changed since this revision of the cluster.
   */
  readonly unchangedSince?: number | undefined;
  /** The key prefixes of the Kubernetes API servers, each with a trailing slash. Default: detected from the keys. */
  readonly roots?: readonly string[] | undefined;
}

export interface RevertPlan extends Plan {
  /** The source's revision that the values are from. */
  readonly revision: number;
  readonly timeMs: number | undefined;
  /** The cluster's revision that the earlier values were compared with. A revert to it undoes this one. */
  readonly clusterRevision: number;
  readonly unchanged: number;
}

export async function planRevert(options: RevertOptions): Promise<RevertPlan> {
  const { source, cluster, signal, onProgress, deletesNew = false } = options;
  const whole = asScope(options.span);
  const view = await source.view(whole.bounds, options);
  // An export says nothing of the keys outside its prefix.
  const scope = source.kind === "export" ? readablePart(whole, view) : whole;
  const { revision = view.revision } = options;
  const { revision: clusterRevision } = await cluster.view(scope.bounds, options);
  let unchanged = 0;
  let roots = options.roots ?? scope.roots;
  const start = rawText(scope.bounds.from);
  const state = new WantedState({
    deletesNew,
    isAsked: ({ resourcePrefix }) =>
      scope.namesKinds === true || (scope.spans.length === 1 && start.startsWith(resourcePrefix)),
  });
  for await (const { before, after, undecided } of mergeDifferences(
    scanScope(cluster, scope, { signal, revision: clusterRevision }),
    earlierEntries(source, scope, { signal, onProgress, revision }),
    { matches: scope.matches, onUnchanged: () => unchanged++ },
  )) {
    // Detecting the Kubernetes prefixes may scan all keys, so it waits for a value that looks like an object.
    if (roots === undefined && [before, after].some((entry) => entry && mayBeObject(entry)))
      roots = await rootsOfStates([{ source, revision }, { source: cluster }], { signal });
    // The rules skip an earlier version that had a lease, unless the key still has that same lease.
    const earlier =
      after && storedObject(after.lease === before?.lease ? { ...after, lease: 0n } : after, roots ?? DEFAULT_ROOTS);
    state.add({ earlier, live: before && storedObject(before, roots ?? DEFAULT_ROOTS), veto: undecided?.reason });
  }
  const wanted = state.all();
  const place = { signal, onProgress, roots: roots ?? DEFAULT_ROOTS };
  const plan = await planWanted(wanted, {
    ...place,
    cluster,
    clusterRevision,
    deletesNew,
    isRestarted: options.isRestarted,
    sourceDamage: source.damage,
    earlier: (keys) => readObjects(source, keys, { ...place, spans: [ALL_KEYS], revision }),
  });
  const listed = new Set(plan.items.map((each) => each.wanted.object.key));
  unchanged += wanted.filter(({ object }) => !listed.has(object.key)).length;
  for (const {
    before,
    wanted: { goal },
  } of plan.items.filter(isWritten))
    if (goal !== "exists") requireUnchanged(before, options.unchangedSince);
  const timeMs = (await source.timesOf?.([revision]))?.get(revision);
  return { ...plan, revision, timeMs, clusterRevision, unchanged };
}

async function* earlierEntries(source: Source, scope: Scope, options: ScanOptions): AsyncGenerator<Entry, undefined> {
  const { signal, revision } = options;
  try {
    yield* scanScope(source, scope, options);
  } catch (error) {
    const span = scope.bounds;
    const isOneKey = span.to !== undefined && equalBytes(span.to, keyAfter(span.from));
    if (!isOneKey || !(error instanceof EtcdError) || error.kind !== "Compacted") throw error;
    // A single key's version survives the compaction of its revision if it was still current at the compaction.
    // `history` lists such a version, so revert must accept it.
    const { versions } = await keyHistory(source, span.from, { signal });
    const kept = versions.find(({ entry }) => entry.modRevision === revision && entry.version > 0);
    if (kept === undefined) throw error;
    yield kept.entry;
  }
  return undefined;
}
