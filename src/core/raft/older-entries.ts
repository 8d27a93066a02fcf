/**
 * Committed entries before `Storage.firstIndex()` that the owner can still load, for example from disk. A leader sends
 * them as ordinary appends instead of a snapshot. No method waits: after "loading", the owner calls
 * `RawNode.resumeReplication()` when it knows more.
 *
 * DIVERGES: etcd-io/raft sends a snapshot as soon as its storage lacks an entry (ADR 0066).
 */
import type { Entry } from "./types.ts";

export interface OlderEntries {
  /** Bytes in flight to one follower from which on it is sent no further such entries. */
  readonly inflightBytesMax: number;
  /** The term of the entry before `next`, if this follower is to get the entries from `next` on. */
  termBefore(follower: bigint, next: number): number | "loading" | "snapshot";
  /** At least one entry from `next` on, for one append. Called only right after {@link termBefore} gave a term. */
  entries(follower: bigint, next: number): Entry[] | "loading";
  /** The highest index up to `index` whose term is at most `term`, or is not known. */
  lastIndexUpToTerm(index: number, term: number): number;
}
