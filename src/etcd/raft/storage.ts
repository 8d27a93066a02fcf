/**
 * The interface through which raft reads stable storage. Raft never writes to it: the application persists the contents
 * of a Ready (or a MsgStorageAppend), and only then advances. Expected errors are returned. Any other error, such as an
 * unreadable disk, is thrown and stops the member.
 */
import type { RaftError } from "./raft-error.ts";
import type { ConfState, Entry, HardState, Snapshot } from "./types.ts";

export interface InitialState {
  /** The persisted hard state, or undefined if none was ever saved. */
  hardState: HardState | undefined;
  confState: ConfState;
}

export interface Storage {
  /** Returns the persisted hard state and configuration. */
  initialState(): InitialState;
  /**
   * Returns the entries in [lo, hi), limited to maxSize encoded bytes but at least one. The caller owns the array, but
   * not the entries. Returns Compacted if `lo` was compacted, and Unavailable if an entry in the range does not exist.
   */
  entries(lo: number, hi: number, maxSize: number): Entry[] | RaftError;
  /** Returns the term of the entry at an index in [firstIndex-1, lastIndex], otherwise Compacted or Unavailable. */
  term(index: number): number | RaftError;
  lastIndex(): number;
  /** Index of the first entry that `entries` can return; one more than the snapshot's when the log is empty. */
  firstIndex(): number;
  /** Returns the latest snapshot, which must not be modified, or SnapshotTemporarilyUnavailable. */
  snapshot(): Snapshot | RaftError;
}
