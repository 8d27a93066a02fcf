/** Decides whether restoring the backup would lose writes that a member's damaged files still hold (ADR 0060). */

import { type Entry, EntryType } from "../../etcd/raft/types.ts";
import { RaftRequestReader, RequestField } from "../../etcd/state/apply/raft-request.ts";

/** Requests that may be lost: reads, and changes that a restored member discards or repeats by itself. */
const DISPENSABLE: ReadonlySet<number> = new Set([
  RequestField.Range,
  RequestField.Alarm,
  RequestField.LeaseCheckpoint,
  RequestField.Authenticate,
  RequestField.AuthStatus,
  RequestField.AuthUserGet,
  RequestField.AuthUserList,
  RequestField.AuthRoleGet,
  RequestField.AuthRoleList,
  RequestField.ClusterVersionSet,
  RequestField.ClusterMemberAttrSet,
]);

export interface ReadableFiles {
  /** The index of the last entry that the database has applied, or 0 if it cannot be read. */
  readonly appliedIndex: number;
  /** The WAL's intact entries. There may be gaps between them. */
  readonly entries: readonly Entry[];
}

/**
 * Returns the index of the last write (or possible write) that the files hold after `shippedIndex`, the last entry in
 * the backup. Undefined if there is none.
 */
export function lastUnshippedWrite({ appliedIndex, entries }: ReadableFiles, shippedIndex: number): number | undefined {
  const later = entries.filter(({ index }) => index > shippedIndex);
  const logged = new Set(later.map(({ index }) => index));
  // An applied entry that is missing from the WAL may have been a write.
  let unknown = appliedIndex;
  while (logged.has(unknown)) unknown--;
  const last = later.filter(isWrite).reduce((highest, { index }) => Math.max(highest, index), unknown);
  return last > shippedIndex ? last : undefined;
}

function isWrite({ type, data }: Entry): boolean {
  if (type !== EntryType.EntryNormal) return true;
  if (data.length === 0) return false;
  const request = new RaftRequestReader();
  request.read(data);
  return !DISPENSABLE.has(request.field);
}
