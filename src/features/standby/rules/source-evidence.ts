/**
 * Checks that a source cluster still has the revisions that a standby has copied from it (ADR 0065). Each check returns
 * a description of the conflict, or undefined if it finds none.
 *
 * `features/standby/standby.ts` defines the standby, its copy and its source.
 */
import { equalBytes, idHex, latin1 } from "../../../base/bytes.ts";
import type { KeyValue } from "../../../base/proto/generated/kv.ts";
import type { FollowRecord } from "../../../recovery/rules/markers.ts";

/** One observation of the source: a linearizable read of its revision, between two reads of its Raft index. */
export interface Sighting {
  readonly clusterId: bigint;
  readonly revision: number;
  readonly term: number;
  /**
   * Lower and upper bound of the "surplus": the Raft index minus the revision. Each revision needs an entry, so the
   * surplus never decreases within one Raft log. A restore starts a new log, and so is detected even if it keeps the
   * cluster ID and bumps the revision.
   */
  readonly surplusMin: number;
  readonly surplusMax: number;
}

export function identityConflict(record: FollowRecord, seen: Sighting, copyRevision: number): string | undefined {
  if (record.sourceId !== 0n && seen.clusterId !== record.sourceId)
    return (
      `the source was replaced or restored: its cluster ID is ${idHex(seen.clusterId)}, ` +
      `and the copy is of cluster ${idHex(record.sourceId)}`
    );
  if (seen.revision < copyRevision)
    return `the source was wiped or restored: it is at revision ${seen.revision}, and the copy at ${copyRevision}`;
  return undefined;
}

/**
 * Detects a wiped or restored source from its Raft term and index. Used if the source has compacted the copy's
 * revision, so that hashes cannot be compared.
 */
export function logConflict(record: FollowRecord, seen: Sighting): string | undefined {
  if (seen.term >= record.term && seen.surplusMax >= record.surplus) return undefined;
  return `the source was wiped or restored: it has begun a new Raft log, and is at revision ${seen.revision}`;
}

/** Detects that the source started a new Raft log between two observations on the same connection. */
export function logBreak(first: Sighting, second: Sighting): string | undefined {
  const isContinued = second.term >= first.term && second.surplusMax >= first.surplusMin;
  return isContinued ? undefined : "it has begun a new Raft log";
}

/** A key on which the copy and the source differ. The difference arose at or before `revision`. */
export interface KeyDifference {
  readonly key: string;
  readonly revision: number;
}

/**
 * Finds the earliest difference between the copy's and the source's keys in one range. The source's keys may be from a
 * later revision. In that case only what they imply about revisions up to `copy.revision` is compared.
 */
export function keyDifference(
  copy: { readonly revision: number; readonly kvs: readonly KeyValue[] },
  source: { readonly revision: number; readonly kvs: readonly KeyValue[] },
): KeyDifference | undefined {
  const unmatched = new Map(copy.kvs.map((kv) => [latin1(kv.key), kv]));
  const differences: KeyDifference[] = [];
  for (const theirs of source.kvs) {
    const key = latin1(theirs.key);
    const own = unmatched.get(key);
    unmatched.delete(key);
    const revision = contradictedRevision(own, theirs, copy.revision);
    if (revision !== undefined) differences.push({ key, revision });
  }
  if (source.revision === copy.revision)
    for (const key of unmatched.keys()) differences.push({ key, revision: copy.revision });
  return differences.reduce<KeyDifference | undefined>(earlier, undefined);
}

/**
 * Compares one key. `own` is its state at the copy's revision, and `theirs` is its state on the source at that or a
 * later revision. Returns a revision at which the two must have differed, or undefined if they can belong to the same
 * key history.
 */
export function contradictedRevision(
  own: KeyValue | undefined,
  theirs: KeyValue,
  copyRevision: number,
): number | undefined {
  if (theirs.createRevision > copyRevision) return undefined;
  if (own?.createRevision !== theirs.createRevision) return theirs.createRevision;
  if (theirs.modRevision <= copyRevision)
    return isSameKeyValue(own, theirs) ? undefined : Math.max(own.modRevision, theirs.modRevision);
  // A key's version grows by at most one per revision, because etcd rejects a transaction that puts a key twice.
  const puts = theirs.version - own.version;
  return puts >= 1 && puts <= theirs.modRevision - copyRevision ? undefined : copyRevision;
}

export function earlier(a: KeyDifference | undefined, b: KeyDifference | undefined): KeyDifference | undefined {
  return a === undefined || (b !== undefined && b.revision < a.revision) ? b : a;
}

export function isSameKeyValue(a: KeyValue, b: KeyValue): boolean {
  const isSameVersion =
    a.createRevision === b.createRevision && a.modRevision === b.modRevision && a.version === b.version;
  return isSameVersion && a.lease === b.lease && equalBytes(a.key, b.key) && equalBytes(a.value, b.value);
}
