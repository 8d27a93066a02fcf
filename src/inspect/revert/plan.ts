/** Plans a revert: compares the cluster with an earlier state, and checks each key that differs. It writes nothing. */

import { equalBytes, keyAfter } from "../../base/bytes.ts";
import { ToolError } from "../../base/errors/tool-error.ts";
import { EtcdError } from "../../client/errors.ts";
import { DEFAULT_ROOTS } from "../../kubernetes/object-key.ts";
import { type KeyDifference, mergeDifferences } from "../diff.ts";
import { requireUnchanged } from "../guarded-writes.ts";
import { keyHistory } from "../history.ts";
import { kubernetesRoots } from "../kubernetes-roots.ts";
import type { KeySpan } from "../source/key-span.ts";
import { type ScanOptions, scan } from "../source/scan.ts";
import type { Entry, Source } from "../source/source.ts";
import { readLiveState } from "../undelete/live-state.ts";
import { PLAN_BYTES_MAX, PLAN_KEYS_MAX } from "../undelete/plan.ts";
import { type StoredObject, storedObject } from "../undelete/stored-object.ts";
import { type Candidates, decideRevert, type RevertItem } from "./rules.ts";

/** `revision` is the source's. */
export interface RevertOptions extends ScanOptions {
  readonly source: Source;
  /** It may be the source. */
  readonly cluster: Source;
  readonly span: KeySpan;
  /** Deletes the keys that the earlier state lacks. By default they are skipped. */
  readonly deletesNew?: boolean | undefined;
  /** Rejects with ConflictError if a key to be written has changed since this revision of the cluster. */
  readonly unchangedSince?: number | undefined;
  /** The API servers' prefixes, each with a final slash. Default: detected. */
  readonly roots?: readonly string[] | undefined;
}

export interface RevertPlan {
  /** The source's revision that the values are from. */
  readonly revision: number;
  readonly timeMs: number | undefined;
  /** The cluster's revision that they were compared with. */
  readonly clusterRevision: number;
  readonly items: readonly RevertItem[];
  readonly unchanged: number;
  readonly warnings: readonly string[];
}

export function isWritten({ action }: RevertItem): boolean {
  return action !== "skip" && action !== "refuse";
}

export async function planRevert(options: RevertOptions): Promise<RevertPlan> {
  const { source, cluster, span, signal, onProgress, deletesNew = false } = options;
  const revision = options.revision ?? (await source.view(span, options)).revision;
  const { revision: clusterRevision } = await cluster.view(span, options);
  const now = { signal, revision: clusterRevision };
  const differences = await collect(mergeDifferences(scan(cluster, [span], now), earlierEntries(options, revision)));
  const unchanged = (await cluster.count(span, now)) - differences.filter(({ before }) => before !== undefined).length;
  // Detection may scan all keys, which plain configuration does not need.
  const roots =
    options.roots ?? (differences.some(mayBeObject) ? await kubernetesRoots(cluster, { signal }) : DEFAULT_ROOTS);
  const candidates = candidatesOf(differences, roots);
  const live = await readLiveState(cluster, [...candidates.earlier.keys()], { signal, onProgress, roots });
  const { items, warnings } = decideRevert(candidates, live, { deletesNew, sourceDamage: source.damage });
  for (const { before } of items.filter(isWritten)) requireUnchanged(before, options.unchangedSince);
  const timeMs = (await source.timesOf?.([revision]))?.get(revision);
  return { revision, timeMs, clusterRevision, items, unchanged, warnings };
}

async function* earlierEntries(options: RevertOptions, revision: number): AsyncGenerator<Entry, undefined> {
  const { source, span, signal, onProgress } = options;
  try {
    yield* scan(source, [span], { signal, onProgress, revision });
  } catch (error) {
    const isOneKey = span.to !== undefined && equalBytes(span.to, keyAfter(span.from));
    if (!isOneKey || !(error instanceof EtcdError) || error.kind !== "Compacted") throw error;
    // A version outlives the compaction of its revision if it was still current then, and `history` lists it.
    const { versions } = await keyHistory(source, span.from, { signal });
    const kept = versions.find(({ entry }) => entry.modRevision === revision && entry.version > 0);
    if (kept === undefined) throw error;
    yield kept.entry;
  }
  return undefined;
}

async function collect(differences: AsyncIterable<KeyDifference>): Promise<KeyDifference[]> {
  // A view would keep the whole response in memory.
  const copy = (entry: Entry | undefined): Entry | undefined =>
    entry && { ...entry, key: Buffer.from(entry.key), value: Buffer.from(entry.value) };
  const all: KeyDifference[] = [];
  let bytes = 0;
  for await (const { type, key, before, after } of differences) {
    all.push({ type, key: Buffer.from(key), before: copy(before), after: copy(after) });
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
  for (const { before, after } of differences) {
    const current = before && storedObject(before, roots);
    if (after === undefined) created.push(current!);
    // A lease that the key still has is no reason to skip it.
    else earlier.set(storedObject(after.lease === before?.lease ? { ...after, lease: 0n } : after, roots), current);
  }
  return { earlier, created };
}
