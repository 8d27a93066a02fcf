/** Ready: the batch of work that a RawNode returns to the application. */
import type { ReadState } from "./read-only.ts";
import type { StateType } from "./state-type.ts";
import type { Entry, HardState, Message, Snapshot } from "./types.ts";

/** Volatile state, which is not persisted. */
export interface SoftState {
  readonly lead: bigint;
  readonly raftState: StateType;
}

/**
 * One batch of work, to be done in this order: persist hardState, entries and snapshot; send messages; apply
 * committedEntries; call advance(). The caller owns the arrays. The entries in them are shared and must not be
 * modified.
 *
 * With asyncStorageWrites, everything to persist or apply is also in `messages`, as MsgStorageAppend and
 * MsgStorageApply. The caller then acts only on those, and may send the other messages immediately.
 */
export interface Ready {
  /** Set if the leader or this node's role changed. */
  readonly softState: SoftState | undefined;
  /** Set if the hard state changed. Persist it before sending the messages. */
  readonly hardState: HardState | undefined;
  /** Reads that may be served once their index is applied. */
  readonly readStates: ReadState[];
  /** New log entries. Persist them before sending the messages. */
  readonly entries: Entry[];
  /** A received snapshot. Persist it, and replace the state machine with it. */
  readonly snapshot: Snapshot | undefined;
  /**
   * Entries to apply to the state machine, in order. They are already persisted, or are among this Ready's `entries`.
   */
  readonly committedEntries: Entry[];
  /** Messages to send after persisting. Report the outcome of each MsgSnap with reportSnapshot(). */
  readonly messages: Message[];
  /**
   * True if the hard state and entries must be fsynced before continuing. A change of only the commit index needs no
   * fsync.
   */
  readonly mustSync: boolean;
}

/**
 * Whether a write needs an fsync. Term, vote and entries must be durable before any response is sent (Raft paper,
 * figure 2: persistent state).
 */
export function mustSync(state: HardState, previous: HardState, entryCount: number): boolean {
  return entryCount !== 0 || state.vote !== previous.vote || state.term !== previous.term;
}
