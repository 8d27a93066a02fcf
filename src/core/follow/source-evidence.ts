/**
 * Whether a source still has the history that a standby has copied (ADR 0065). Each function returns the conflict in
 * words, or undefined if it sees none.
 */
import { equalBytes, idHex, latin1 } from "../../base/bytes.ts";
import type { KeyValue } from "../../proto/generated/kv.ts";
import type { FollowRecord } from "../start/markers.ts";

/** A linearizable read of the source's revision, between two reads of its Raft index. */
export interface Sighting {
  readonly clusterId: bigint;
  readonly revision: number;
  readonly term: number;
  /**
   * Bounds of the Raft index minus the revision. Each revision takes an entry, so in one log this never falls. A
   * restore begins a new log, and shows here even if it keeps the cluster ID and bumps the revision.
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

/** For a source that has compacted the copy's revision, so that no hash can decide. */
export function logConflict(record: FollowRecord, seen: Sighting): string | undefined {
  if (seen.term >= record.term && seen.surplusMax >= record.surplus) return undefined;
  return `the source was wiped or restored: it has begun a new Raft log, and is at revision ${seen.revision}`;
}

/** Between two sightings through one connection. */
export function logBreak(first: Sighting, second: Sighting): string | undefined {
  const isContinued = second.term >= first.term && second.surplusMax >= first.surplusMin;
  return isContinued ? undefined : "it has begun a new Raft log";
}

/** A key that the two sides disagree about. They have done so since `revision`, or earlier. */
export interface KeyDifference {
  readonly key: string;
  readonly revision: number;
}

/**
 * The earliest difference between the keys of one range. The source's may be of a later revision than the copy's: then
 * only what they say about the time up to `copyRevision` counts.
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
 * `own` is a key at the copy's revision, and `theirs` the source's at that revision or any later one. Returns a
 * revision at which they must have differed, or undefined if one history can have both.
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
  // etcd refuses a transaction that puts a key twice.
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
