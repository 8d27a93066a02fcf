/** Whether a restore of the backup would lose writes that a member's damaged files still hold (ADR 0060). */
import { RaftRequestReader, RequestField } from "../apply/raft-request.ts";
import { type Entry, EntryType } from "../raft/types.ts";

/** Reads, and what a restored member discards or records again by itself. */
const DISPENSABLE: ReadonlySet<number> = new Set([
  RequestField.Range,
  RequestField.Alarm,
  RequestField.LeaseCheckpoint,
  RequestField.Authenticate,
  RequestField.AuthStatus,
  RequestField.ClusterVersionSet,
  RequestField.ClusterMemberAttrSet,
]);

export interface ReadableFiles {
  /** The last entry that the database has applied; 0 if that cannot be read. */
  readonly appliedIndex: number;
  /** The WAL's intact entries, with any gaps. */
  readonly entries: readonly Entry[];
}

/** The last entry after `shippedIndex` that is, or may be, a write that the files hold. Undefined if there is none. */
export function lastUnshippedWrite({ appliedIndex, entries }: ReadableFiles, shippedIndex: number): number | undefined {
  const later = entries.filter(({ index }) => index > shippedIndex);
  const logged = new Set(later.map(({ index }) => index));
  // An applied entry that the WAL has lost may have been anything.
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
