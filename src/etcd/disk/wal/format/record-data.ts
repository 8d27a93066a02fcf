/**
 * The payloads of WAL records: raftpb.Entry, raftpb.HardState and walpb.Snapshot. A record's CRC covers its data but
 * not its type. A corrupted type is therefore detected only here, when the data is not valid for that type.
 */
import { type ConfState, Entry, HardState } from "../../../../base/proto/generated/raft.ts";
import { Snapshot } from "../../../../base/proto/generated/wal.ts";
import { decodeIfValid } from "../../../../base/proto/proto-error.ts";

/** A WAL record which states that a snapshot exists at this index and term. */
export interface WalSnapshot {
  readonly index: number;
  readonly term: number;
  /**
   * The cluster's Raft configuration. Present since etcd 3.5, except in the initial record (index 0, term 0) of a new
   * WAL.
   */
  readonly confState: ConfState | undefined;
}

const ENTRY_TYPE_MAX = 2;

/** Decodes an entry, whose data is a view of `bytes`. Returns undefined if the bytes are not a valid entry. */
export function decodeEntry(bytes: Uint8Array, start: number, end: number): Entry | undefined {
  const entry = decodeIfValid(Entry, bytes, start, end);
  if (entry === undefined || entry.type > ENTRY_TYPE_MAX || entry.index === 0) return undefined;
  return Number.isSafeInteger(entry.term) && Number.isSafeInteger(entry.index) ? entry : undefined;
}

/** Decodes a hard state. Returns undefined if the bytes are not a valid one. etcd always writes all three fields. */
export function decodeHardState(bytes: Uint8Array, start: number, end: number): HardState | undefined {
  const state = decodeIfValid(HardState, bytes, start, end);
  if (state === undefined || HardState.sizeOf(state) !== end - start) return undefined;
  return Number.isSafeInteger(state.term) && Number.isSafeInteger(state.commit) ? state : undefined;
}

/** Decodes a snapshot record. Returns undefined if the bytes are not a valid one. */
export function decodeSnapshot(bytes: Uint8Array, start: number, end: number): WalSnapshot | undefined {
  const snapshot = decodeIfValid(Snapshot, bytes, start, end);
  if (snapshot === undefined) return undefined;
  // Without a ConfState, a snapshot record has only index and term. Extra bytes suggest a hard state, which has three
  // fields.
  if (snapshot.confState === undefined && Snapshot.sizeOf(snapshot) !== end - start) return undefined;
  return Number.isSafeInteger(snapshot.term) && Number.isSafeInteger(snapshot.index) ? snapshot : undefined;
}

export function encodeSnapshot(snapshot: WalSnapshot): Uint8Array {
  return Snapshot.encode(snapshot);
}
