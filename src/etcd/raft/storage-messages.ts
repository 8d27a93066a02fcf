/**
 * Builds the messages for the local storage threads (MsgStorageAppend, MsgStorageApply), and the responses to deliver
 * when their work is done. With synchronous storage writes only the responses are used, and advance() steps them. Keeps
 * the behaviour of rawnode.go (etcd-io/raft v3.7.0).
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

/** For asynchronous storage writes: adds this Ready's MsgStorageAppend and MsgStorageApply to its messages. */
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
  // Set term, vote and commit together or not at all. If all three are zero, the append thread saves no hard state.
  if (ready.hardState !== undefined && !isEmptyHardState(ready.hardState)) {
    message.term = ready.hardState.term;
    message.vote = ready.hardState.vote;
    message.commit = ready.hardState.commit;
  }
  if (!isEmptySnapshot(ready.snapshot)) message.snapshot = ready.snapshot;
  // The leader's own MsgAppResp precedes MsgStorageAppendResp, so that it still finds the entries' terms in the
  // unstable log.
  message.responses = raft.messagesAfterAppend;
  if (needsAppendResponse(raft, ready)) message.responses.push(storageAppendResponse(raft, ready));
  return message;
}

/**
 * Whether the Ready needs a MsgStorageAppendResp. Any unstable entry counts, not only those in this Ready; see
 * {@link storageAppendResponse}.
 */
export function needsAppendResponse(raft: RaftState, ready: Ready): boolean {
  return raft.log.hasUnstableEntries() || !isEmptySnapshot(ready.snapshot);
}

/**
 * Builds the message that reports all appends so far as durable, identified by the (index, term) of the last entry.
 *
 * That pair alone is ambiguous (the ABA problem). A node can write x, overwrite it with y, then write x again. The
 * response to the first write would mark x as stable while the write of y is still pending. Each overwrite happens in a
 * new term, so the response also carries the node's term, and a response with a lower term is ignored.
 *
 * An ignored response must not leave entries unstable forever. A new term causes a write of the hard state, and the
 * response to that write confirms the last entry again, even though the write has no entries. This is why
 * {@link needsAppendResponse} checks for any unstable entry.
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

/**
 * Builds the message that reports entries as applied. Its term is 0, because committed entries are valid in every term.
 */
export function storageApplyResponse(raft: RaftState, entries: Entry[]): Message {
  const message = newMessage(MessageType.MsgStorageApplyResp, raft.id);
  message.from = LOCAL_APPLY_THREAD;
  message.entries = entries;
  return message;
}
