/**
 * Committed entries before `Storage.firstIndex()` that the application can still load, for example from disk. A leader
 * sends them as ordinary appends instead of a snapshot. No method blocks: if one returns "loading", the application
 * calls `RawNode.resumeReplication()` once loading has finished or failed.
 *
 * DIVERGES: etcd-io/raft sends a snapshot as soon as its storage lacks an entry (ADR 0066).
 */
import type { Entry } from "./types.ts";

export interface OlderEntries {
  /**
   * The leader sends a follower no more entries from before `Storage.firstIndex()` while at least this many bytes are
   * in flight to it.
   */
  readonly inflightBytesMax: number;
  /**
   * Returns the term of the entry before index `next`, or "snapshot" if the follower should get a snapshot instead of
   * entries.
   */
  termBefore(follower: bigint, next: number): number | "loading" | "snapshot";
  /**
   * Returns the entries for one append message, at least one, starting at `next`. Only called right after
   * {@link termBefore} returned a term.
   */
  entries(follower: bigint, next: number): Entry[] | "loading";
  /** Returns the highest index up to `index` whose term is unknown or at most `term`. */
  lastIndexUpToTerm(index: number, term: number): number;
}
