/** A summary of a Raft log of any length: its terms and configuration changes, without the data of normal entries. */
import { type Entry, EntryType } from "../../raft/types.ts";

/** Consecutive entries of one term. */
export interface TermRun {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly term: number;
}

/** Summarizes the entries after `afterIndex`, up to `lastIndex`. The two indexes are equal if there are no entries. */
export interface LogOutline {
  readonly afterIndex: number;
  readonly lastIndex: number;
  /** The term runs that cover all entries, oldest first. The first run may start at or before `afterIndex`. */
  readonly spans: readonly TermRun[];
  /** The configuration changes: all entries whose type is not EntryNormal. */
  readonly changes: readonly Entry[];
}

/** Returns the term of the entry at `index`, or undefined if the log does not contain that entry. */
export function loggedTerm({ afterIndex, lastIndex, spans }: LogOutline, index: number): number | undefined {
  if (index <= afterIndex || index > lastIndex) return undefined;
  return spans.findLast(({ firstIndex }) => firstIndex <= index)?.term;
}

/** Returns true if the log contains an entry of type EntryNormal at `index`. */
export function isNormalEntry(log: LogOutline, index: number): boolean {
  return loggedTerm(log, index) !== undefined && !log.changes.some((change) => change.index === index);
}

/** Builds the outline of consecutive entries that are in memory. */
export function outlineOf(afterIndex: number, entries: readonly Entry[]): LogOutline {
  return {
    afterIndex,
    lastIndex: entries.at(-1)?.index ?? afterIndex,
    spans: entries.map(({ index, term }) => ({ firstIndex: index, lastIndex: index, term })),
    changes: entries.filter(({ type }) => type !== EntryType.EntryNormal),
  };
}

export interface LogPosition {
  readonly index: number;
  /** The Raft term of the entry, or 0 if unknown. */
  readonly term: number;
}

/**
 * A restore writes the cluster's members as entries of this term, followed by a snapshot record. No leader ever has
 * this term.
 */
export const RESTORE_TERM = 1;

/**
 * Records how far the WAL has reached. A WAL that has lost its last writes looks complete, and only this mark shows
 * that it had more entries.
 */
export interface WalMark {
  readonly memberId: bigint;
  /** The index of a committed entry that the WAL has contained, or `LOST`. */
  readonly heldIndex: number;
  /**
   * The index of a database that was received from a peer. Up to this index, the database may legitimately be ahead of
   * the WAL.
   */
  readonly receivedIndex: number;
  /**
   * Non-zero if the WAL may have lost entries, at least up to this index, and the member has not caught up with a
   * leader since.
   */
  readonly doubtIndex: number;
}
