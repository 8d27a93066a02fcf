/**
 * The raftpb types (entries, messages, snapshots, configurations), with the constants and predicates that raft adds.
 * The types are plain objects with a fixed shape, generated with their codecs from proto/raft.proto. Node IDs are
 * bigint. Terms and indexes are numbers, and the decoders for disk and peer data assert that they are safe integers.
 *
 * Objects of these types must not be modified after they are passed to raft. Payloads (`Entry.data`, `Snapshot.data`)
 * are shared, never copied.
 * Source: raftpb/raft.proto of etcd-io/raft v3.7.0 (names and numbers).
 */
import { EMPTY_BYTES } from "../../base/bytes.ts";
import {
  ConfChange,
  ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  ConfChangeV2,
  ConfState,
  Entry,
  EntryType,
  HardState,
  Message,
  MessageType,
  Snapshot,
  SnapshotMetadata,
} from "../../base/proto/generated/raft.ts";

/** The node ID that means "no node", as in no leader, no vote or no transferee. */
export const NONE = 0n;
/** Target of MsgStorageAppend when storage writes are asynchronous. */
export const LOCAL_APPEND_THREAD = 0xffffffffffffffffn;
/** Target of MsgStorageApply when storage writes are asynchronous. */
export const LOCAL_APPLY_THREAD = 0xfffffffffffffffen;
/** The value of a byte limit that means "unlimited". */
export const NO_LIMIT: number = Number.MAX_SAFE_INTEGER;

export {
  ConfChange,
  ConfChangeSingle,
  ConfChangeTransition,
  ConfChangeType,
  ConfChangeV2,
  ConfState,
  Entry,
  EntryType,
  HardState,
  Message,
  MessageType,
  Snapshot,
  SnapshotMetadata,
};

/** An initial member of a group, for `RawNode.bootstrap()`. */
export interface Peer {
  id: bigint;
  /** The context of the ConfChange that adds this peer. */
  context: Uint8Array;
}

/** Creates a message with every field set, so that it has the same object shape as a decoded message. */
export function newMessage(type: MessageType, to: bigint): Message {
  return {
    type,
    to,
    from: NONE,
    term: 0,
    logTerm: 0,
    index: 0,
    entries: [],
    commit: 0,
    snapshot: undefined,
    reject: false,
    rejectHint: 0,
    context: EMPTY_BYTES,
    vote: NONE,
    responses: [],
  };
}

/** A fresh entry for a proposal: term and index are assigned when the leader appends it. */
export function newEntry(data: Uint8Array, type: EntryType = EntryType.EntryNormal): Entry {
  return { type, term: 0, index: 0, data };
}

export function emptyConfState(): ConfState {
  return { voters: [], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
}

/** Index of the last entry that a snapshot covers; 0 when there is none. */
export function snapshotIndex(snapshot: Snapshot | undefined): number {
  return snapshot?.metadata?.index ?? 0;
}

export function snapshotTerm(snapshot: Snapshot | undefined): number {
  return snapshot?.metadata?.term ?? 0;
}

export function isEmptySnapshot(snapshot: Snapshot | undefined): boolean {
  return snapshotIndex(snapshot) === 0;
}

export function isEmptyHardState(state: HardState | undefined): boolean {
  return state === undefined || (state.term === 0 && state.vote === NONE && state.commit === 0);
}

const LOCAL_MESSAGES: ReadonlySet<number> = new Set([
  MessageType.MsgHup,
  MessageType.MsgBeat,
  MessageType.MsgUnreachable,
  MessageType.MsgSnapStatus,
  MessageType.MsgCheckQuorum,
  MessageType.MsgStorageAppend,
  MessageType.MsgStorageAppendResp,
  MessageType.MsgStorageApply,
  MessageType.MsgStorageApplyResp,
]);

const RESPONSE_MESSAGES: ReadonlySet<number> = new Set([
  MessageType.MsgAppResp,
  MessageType.MsgVoteResp,
  MessageType.MsgHeartbeatResp,
  MessageType.MsgUnreachable,
  MessageType.MsgReadIndexResp,
  MessageType.MsgPreVoteResp,
  MessageType.MsgStorageAppendResp,
  MessageType.MsgStorageApplyResp,
]);

/** True for message types that are local to a node and never sent over the network. */
export function isLocalMessage(type: number): boolean {
  return LOCAL_MESSAGES.has(type);
}

/** True for response message types, which are accepted only from members of the configuration. */
export function isResponseMessage(type: number): boolean {
  return RESPONSE_MESSAGES.has(type);
}

/** True if the ID is that of the local append thread or apply thread (asynchronous storage writes). */
export function isLocalMessageTarget(id: bigint): boolean {
  return id === LOCAL_APPEND_THREAD || id === LOCAL_APPLY_THREAD;
}
