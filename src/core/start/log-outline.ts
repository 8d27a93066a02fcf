/** What decisions need to know about a log of any length: its terms and configuration changes, but no other data. */
import { type Entry, EntryType } from "../raft/types.ts";

/** Consecutive entries of one term. */
export interface TermRun {
  readonly firstIndex: number;
  readonly lastIndex: number;
  readonly term: number;
}

/** Of the entries after `afterIndex`, up to `lastIndex`. The two are equal if there are none. */
export interface LogOutline {
  readonly afterIndex: number;
  readonly lastIndex: number;
  /** They cover all entries, oldest first. The first may begin at or before `afterIndex`. */
  readonly spans: readonly TermRun[];
  /** The entries that are not normal ones. */
  readonly changes: readonly Entry[];
}

/** Undefined for an entry that the log does not have. */
export function loggedTerm({ afterIndex, lastIndex, spans }: LogOutline, index: number): number | undefined {
  if (index <= afterIndex || index > lastIndex) return undefined;
  return spans.findLast(({ firstIndex }) => firstIndex <= index)?.term;
}

/** Whether the log has an entry with this index, and it is a normal one. */
export function isNormalEntry(log: LogOutline, index: number): boolean {
  return loggedTerm(log, index) !== undefined && !log.changes.some((change) => change.index === index);
}

/** Of consecutive entries that are in memory. */
export function outlineOf(afterIndex: number, entries: readonly Entry[]): LogOutline {
  return {
    afterIndex,
    lastIndex: entries.at(-1)?.index ?? afterIndex,
    spans: entries.map(({ index, term }) => ({ firstIndex: index, lastIndex: index, term })),
    changes: entries.filter(({ type }) => type !== EntryType.EntryNormal),
  };
}
