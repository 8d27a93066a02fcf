/**
 * Plans a revert: compares the cluster with an earlier state, and checks each key that differs. It writes nothing. The
 * earlier state is read from a source (source.ts): the cluster itself, a snapshot file, a stopped data directory or a
 * backup archive.
 */

import { equalBytes, keyAfter } from "../../../base/bytes.ts";
import { ToolError } from "../../../base/errors/tool-error.ts";
import { EtcdError } from "../../../client/errors.ts";
import { DEFAULT_ROOTS } from "../../kubernetes/object-key.ts";
import { type KeyDifference, mergeDifferences } from "../diff.ts";
import { requireUnchanged } from "../guarded-writes.ts";
import { keyHistory } from "../history.ts";
import { kubernetesRoots } from "../kubernetes-roots.ts";
import { scanScope } from "../selection/resolve.ts";
import { asScope, type Scope } from "../selection/scope.ts";
import type { KeySpan } from "../source/key-span.ts";
import type { ScanOptions } from "../source/scan.ts";
import type { Entry, Source } from "../source/source.ts";
import { readLiveState } from "../undelete/live-state.ts";
import { PLAN_BYTES_MAX, PLAN_KEYS_MAX } from "../undelete/plan.ts";
import { type StoredObject, storedObject } from "../undelete/stored-object.ts";
import { type Candidates, decideRevert, type RevertItem } from "./rules.ts";

/** The inherited `revision` option is the revision of `source` to revert to. */
export interface RevertOptions extends ScanOptions {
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

export interface RevertPlan {
  /** The source's revision that the values are from. */
  readonly revision: number;
  readonly timeMs: number | undefined;
  /** The cluster's revision that the earlier values were compared with. */
  readonly clusterRevision: number;
  readonly items: readonly RevertItem[];
  readonly unchanged: number;
  readonly warnings: readonly string[];
}

export function isWritten({ action }: RevertItem): boolean {
  return action !== "skip" && action !== "refuse";
}

export async function planRevert(options: RevertOptions): Promise<RevertPlan> {
  const { source, cluster, signal, onProgress, deletesNew = false } = options;
  const scope = asScope(options.span);
  const revision = options.revision ?? (await source.view(scope.bounds, options)).revision;
  const { revision: clusterRevision } = await cluster.view(scope.bounds, options);
  let unchanged = 0;
  const differences = await collect(
    mergeDifferences(
      scanScope(cluster, scope, { signal, revision: clusterRevision }),
      earlierEntries(source, scope, { signal, onProgress, revision }),
      { matches: scope.matches, onUnchanged: () => unchanged++ },
    ),
  );
  // Detecting the Kubernetes prefixes may scan all keys, so skip it if no value looks like a Kubernetes object.
  const roots =
    options.roots ??
    scope.roots ??
    (differences.some(mayBeObject) ? await kubernetesRoots(cluster, { signal }) : DEFAULT_ROOTS);
  const candidates = candidatesOf(differences, roots);
  const live = await readLiveState(cluster, [...candidates.earlier.keys()], { signal, onProgress, roots });
  const { items, warnings } = decideRevert(candidates, live, { deletesNew, sourceDamage: source.damage });
  for (const { before } of items.filter(isWritten)) requireUnchanged(before, options.unchangedSince);
  const timeMs = (await source.timesOf?.([revision]))?.get(revision);
  return { revision, timeMs, clusterRevision, items, unchanged, warnings };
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

async function collect(differences: AsyncIterable<KeyDifference>): Promise<KeyDifference[]> {
  // Copy the bytes: a subarray would keep the whole response buffer in memory.
  const copy = (entry: Entry | undefined): Entry | undefined =>
    entry && { ...entry, key: Buffer.from(entry.key), value: Buffer.from(entry.value) };
  const all: KeyDifference[] = [];
  let bytes = 0;
  for await (const difference of differences) {
    const { key, before, after } = difference;
    all.push({ ...difference, key: Buffer.from(key), before: copy(before), after: copy(after) });
    bytes += (before?.value.length ?? 0) + (after?.value.length ?? 0);
    if (all.length > PLAN_KEYS_MAX || bytes > PLAN_BYTES_MAX)
      throw new ToolError(
        `more than ${PLAN_KEYS_MAX} keys or 1 GiB differ; use narrower prefixes, or export and import`,
      );
  }
  return all;
}

function mayBeObject({ before, after }: KeyDifference): boolean {
  return [before, after].some((entry) => {
    const object = entry && storedObject(entry, []);
    return object !== undefined && (object.isReadable || object.isFromApiServer || object.damage !== undefined);
  });
}

function candidatesOf(differences: readonly KeyDifference[], roots: readonly string[]): Candidates {
  const earlier = new Map<StoredObject, StoredObject | undefined>();
  const created: StoredObject[] = [];
  const undecided = new Map<StoredObject, string>();
  for (const { before, after, undecided: doubt } of differences) {
    const current = before && storedObject(before, roots);
    // The rules skip an earlier version that had a lease. If the key still has that same lease, hide the lease from the
    // rules, so that the key is reverted.
    const object = after && storedObject(after.lease === before?.lease ? { ...after, lease: 0n } : after, roots);
    if (object === undefined) created.push(current!);
    else earlier.set(object, current);
    if (doubt !== undefined) undecided.set(object ?? current!, doubt.reason);
  }
  return { earlier, created, undecided };
}
