/**
 * What a node asks of its storage, as messages, and the answers that it wants back when the work is done. Without
 * storage threads there are only the answers, which advance() gives. Keeps the behaviour of rawnode.go (etcd-io/raft
 * v3.7.0).
 */
import type { RaftState } from "./raft-state.ts";
import type { Ready } from "./ready.ts";
import {
  type Entry,
  isEmptyHardState,
  isEmptySnapshot,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type Message,
  MessageType,
  newMessage,
} from "./types.ts";

/** With storage threads: adds to the messages of the Ready what each of them has to do for it. */
export function addStorageMessages(raft: RaftState, ready: Ready): void {
  const needsAppend =
    ready.entries.length > 0 ||
    !isEmptyHardState(ready.hardState) ||
    !isEmptySnapshot(ready.snapshot) ||
    raft.messagesAfterAppend.length > 0;
  if (needsAppend) ready.messages.push(storageAppend(raft, ready));
  if (ready.committedEntries.length > 0) {
    const message = newMessage(MessageType.MsgStorageApply, LOCAL_APPLY_THREAD);
    message.from = raft.id;
    message.entries = ready.committedEntries;
    message.responses = [storageApplyResponse(raft, ready.committedEntries)];
    ready.messages.push(message);
  }
}

function storageAppend(raft: RaftState, ready: Ready): Message {
  const message = newMessage(MessageType.MsgStorageAppend, LOCAL_APPEND_THREAD);
  message.from = raft.id;
  message.entries = ready.entries;
  // All three or none: a hard state that reads as empty is not to be saved.
  if (ready.hardState !== undefined && !isEmptyHardState(ready.hardState)) {
    message.term = ready.hardState.term;
    message.vote = ready.hardState.vote;
    message.commit = ready.hardState.commit;
  }
  if (!isEmptySnapshot(ready.snapshot)) message.snapshot = ready.snapshot;
  // The acknowledgement of our own entries precedes "stable": that way the terms are still found in the unstable log.
  message.responses = raft.messagesAfterAppend;
  if (needsAppendResponse(raft, ready)) message.responses.push(storageAppendResponse(raft, ready));
  return message;
}

/** Any unstable entries, not just those of this Ready; see {@link storageAppendResponse}. */
export function needsAppendResponse(raft: RaftState, ready: Ready): boolean {
  return raft.log.hasUnstableEntries() || !isEmptySnapshot(ready.snapshot);
}

/**
 * Tells raft that all appends so far are durable, by the (index, term) of the last entry.
 *
 * That pair alone is not enough: entries may be replaced by others and come back while writes are under way (A writes
 * x, then y over it, then x again; the first write's answer would vouch for x although y is still to be written over
 * it). Each replacement comes with a new term, so the answer carries the term, and one of a lower term is ignored.
 *
 * An ignored answer must not leave entries unstable for ever. A new term causes a write of the hard state, and its
 * answer vouches for the last entry again, although that write has no entries itself; hence "any unstable entries".
 */
export function storageAppendResponse(raft: RaftState, ready: Ready): Message {
  const message = newMessage(MessageType.MsgStorageAppendResp, raft.id);
  message.from = LOCAL_APPEND_THREAD;
  message.term = raft.term;
  if (raft.log.hasUnstableEntries()) {
    message.index = raft.log.lastIndex();
    message.logTerm = raft.log.lastTerm();
  }
  if (!isEmptySnapshot(ready.snapshot)) message.snapshot = ready.snapshot;
  return message;
}

/** Committed entries do not depend on the term, so it stays 0. */
export function storageApplyResponse(raft: RaftState, entries: Entry[]): Message {
  const message = newMessage(MessageType.MsgStorageApplyResp, raft.id);
  message.from = LOCAL_APPLY_THREAD;
  message.entries = entries;
  return message;
}
