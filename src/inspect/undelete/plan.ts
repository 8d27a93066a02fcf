/**
 * Plans an undelete: finds the deleted keys in a source, and checks each against the live cluster. It writes nothing. A
 * source (source.ts) is a live cluster, a snapshot file, a stopped data directory or a backup archive.
 */
import { ToolError } from "../../base/errors/tool-error.ts";
import { rawBytes, rawText } from "../../base/text/raw-text.ts";
import { parseObjectKey, rootsOfCluster } from "../../kubernetes/object-key.ts";
import { kubernetesRoots } from "../kubernetes-roots.ts";
import { type KeySpan, keySpan, prefixSpan } from "../source/key-span.ts";
import { type ScanOptions, scan, undefinedOnError } from "../source/scan.ts";
import type { Source } from "../source/source.ts";
import { readLiveState } from "./live-state.ts";
import { beforeLastDeletion, hasIntactKey, type RestorePoint, type SearchOptions } from "./restore-point.ts";
import { decide, type PlanItem, warningsFor } from "./rules.ts";
import { type StoredObject, storedObject } from "./stored-object.ts";

export type Selection = { readonly key: Uint8Array } | { readonly prefix: Uint8Array } | { readonly namespace: string };

/**
 * The inherited `revision` option is the revision of `source` to restore from. It defaults to the last revision before
 * the most recent deletion started.
 */
export interface UndeleteOptions extends ScanOptions {
  readonly source: Source;
  /**
   * The live cluster to restore into, which may be the same object as `source`. If undefined, all keys count as absent,
   * and the plan must not be applied.
   */
  readonly cluster: Source | undefined;
  readonly selection: Selection;
  /** The key prefixes of the Kubernetes API servers, each with a trailing slash. Default: detected from the keys. */
  readonly roots?: readonly string[] | undefined;
}

export interface UndeletePlan {
  /** The source's revision that the values are from. */
  readonly revision: number;
  readonly timeMs: number | undefined;
  /** The selected keys that the cluster lacks, in write order. */
  readonly items: readonly PlanItem[];
  /** How many of the selected keys exist in the cluster. They are left unchanged. */
  readonly existing: number;
  readonly warnings: readonly string[];
}

/** The keys that a {@link Selection} covers. */
interface Scope {
  readonly spans: readonly KeySpan[];
  readonly includes: (key: string) => boolean;
  /** The keys whose deletion determines the revision to restore from. */
  readonly anchor: KeySpan;
}

/** Size limits for a plan, which is held in memory. */
export const PLAN_KEYS_MAX = 500_000;
export const PLAN_BYTES_MAX: number = 1 << 30;

export async function planUndelete(options: UndeleteOptions): Promise<UndeletePlan> {
  const { source, cluster, signal, onProgress } = options;
  const roots = options.roots ?? (await kubernetesRoots(source, options));
  const scope = await scopeOf(options, roots);
  const keys = new Set<string>();
  if (cluster !== undefined) {
    for await (const { key } of scan(cluster, scope.spans, { signal, onProgress, keysOnly: true })) {
      if (scope.includes(rawText(key))) keys.add(rawText(key));
    }
  }
  const { revision: newest } = await source.view(scope.anchor, options);
  const search = { signal, onProgress, roots, revision: newest, isAbsent: (key: string) => !keys.has(key) };
  const { revision, warnings } = await restorePoint(options, scope, search);
  const { absent, existing } = await readCandidates(source, scope, { ...search, revision });
  const live = cluster === undefined ? undefined : await readLiveState(cluster, absent, { signal, onProgress, roots });
  const items = decide(absent, live, source.damage);
  const timeMs = (await source.timesOf?.([revision]))?.get(revision);
  return { revision, timeMs, items, existing, warnings: [...warnings, ...warningsFor(items)] };
}

async function restorePoint(
  { source, selection, revision }: UndeleteOptions,
  { anchor }: Scope,
  search: SearchOptions,
): Promise<RestorePoint> {
  if (revision !== undefined) return { revision, warnings: [] };
  const newest = { revision: search.revision, warnings: [] };
  if (source.kind !== "cluster" && (await hasIntactKey(source, anchor, search))) return newest;
  // A namespace that exists again may still lack its contents, because a user recreated it or an undelete was
  // interrupted.
  const point = await beforeLastDeletion(source, anchor, { ...search, includesRecreated: "namespace" in selection });
  if (point === undefined || !("namespace" in selection) || search.isAbsent(rawText(anchor.from)))
    return point ?? newest;
  return {
    ...point,
    warnings: [`namespace ${selection.namespace} exists; these are its contents from before it was last deleted`],
  };
}

async function readCandidates(
  source: Source,
  scope: Scope,
  search: SearchOptions,
): Promise<{ absent: StoredObject[]; existing: number }> {
  const absent: StoredObject[] = [];
  let existing = 0;
  let bytes = 0;
  for await (const entry of scan(source, scope.spans, search)) {
    const key = rawText(entry.key);
    if (!scope.includes(key)) continue;
    if (!search.isAbsent(key)) {
      existing++;
      continue;
    }
    // Copy the bytes: a subarray would keep the whole response buffer in memory.
    absent.push(storedObject({ ...entry, key: Buffer.from(entry.key), value: Buffer.from(entry.value) }, search.roots));
    bytes += entry.value.length;
    if (absent.length > PLAN_KEYS_MAX || bytes > PLAN_BYTES_MAX)
      throw new ToolError(
        `more than ${PLAN_KEYS_MAX} keys or 1 GiB to restore; use narrower prefixes, or restore a backup`,
      );
  }
  return { absent, existing };
}

async function scopeOf(options: UndeleteOptions, roots: readonly string[]): Promise<Scope> {
  const { selection } = options;
  if (!("namespace" in selection)) {
    const anchor = "key" in selection ? keySpan(selection.key) : prefixSpan(selection.prefix);
    return { spans: [anchor], includes: () => true, anchor };
  }
  const root = await rootWithNamespaces(options, roots);
  const ownKey = `${root}namespaces/${selection.namespace}`;
  return {
    spans: rootsOfCluster(root).map(prefixSpan),
    includes: (key) => key === ownKey || parseObjectKey(key, roots)?.namespace === selection.namespace,
    anchor: keySpan(rawBytes(ownKey)),
  };
}

async function rootWithNamespaces({ source, signal }: UndeleteOptions, roots: readonly string[]): Promise<string> {
  const used: string[] = [];
  for (const root of roots) {
    if (await undefinedOnError("PermissionDenied", source.count(prefixSpan(`${root}namespaces/`), { signal })))
      used.push(root);
  }
  if (used.length > 1)
    throw new ToolError(
      `several Kubernetes clusters are stored here; choose one with --kubernetes-prefix: ${used.join(", ")}`,
    );
  return used[0] ?? roots[0]!;
}
