/** The messages that a leader sends to its followers: appends, snapshots and heartbeats (Raft paper, 5.3 and 7). */
import { AssertionError, assert } from "../../base/assert.ts";
import { payloadsSize } from "./entry-size.ts";
import { StaleLeaderLogError } from "./lost-entries-error.ts";
import type { OlderEntries } from "./older-entries.ts";
import { RaftError, SNAPSHOT_TEMPORARILY_UNAVAILABLE } from "./raft-error.ts";
import { TERM_COMPACTED } from "./raft-log.ts";
import type { RaftState } from "./raft-state.ts";
import { type Progress, ProgressState } from "./tracker/progress.ts";
import { type Entry, isEmptySnapshot, MessageType, newMessage, snapshotIndex, snapshotTerm } from "./types.ts";

/** Sends a follower its missing entries and the commit index. The append is sent even if it has no entries. */
export function sendAppend(raft: RaftState, progress: Progress): void {
  maybeSendAppend(raft, progress, true);
}

/**
 * Sends an append, or a snapshot if the entries were compacted, unless replication to the follower is paused. An append
 * without entries is sent only with sendIfEmpty. Returns true if a message was sent.
 */
export function maybeSendAppend(raft: RaftState, progress: Progress, sendIfEmpty: boolean): boolean {
  if (progress.isPaused()) return false;
  const { log } = raft;
  const prevTerm = log.term(progress.next - 1);
  const { olderEntries } = raft.config;
  if (prevTerm === TERM_COMPACTED && olderEntries !== undefined)
    return maybeSendOlder(raft, progress, olderEntries, sendIfEmpty);
  if (prevTerm < 0) return maybeSendSnapshot(raft, progress);

  let entries: Entry[] = [];
  // If the inflight window is full, still send an empty append. If all in-flight messages were lost, the response to it
  // clears the window.
  if (progress.state !== ProgressState.StateReplicate || !progress.inflights.full()) {
    const found = log.entries(progress.next, raft.config.maxSizePerMsg);
    if (found instanceof RaftError) return sendIfEmpty && maybeSendSnapshot(raft, progress);
    entries = found;
  }
  if (entries.length === 0 && !sendIfEmpty) return false;
  send(raft, progress, prevTerm, entries);
  return true;
}

/** Like {@link maybeSendAppend}, for a follower that needs entries before the storage's first index. */
function maybeSendOlder(raft: RaftState, progress: Progress, older: OlderEntries, sendIfEmpty: boolean): boolean {
  // Do not load entries for a follower that is down.
  if (!progress.recentActive) return false;
  const { id, next, inflights } = progress;
  const prevTerm = older.termBefore(id, next);
  if (prevTerm === "loading") return false;
  if (prevTerm === "snapshot") return maybeSendSnapshot(raft, progress);
  const isFull = inflights.full() || inflights.bytes >= older.inflightBytesMax;
  if (isFull && !sendIfEmpty) return false;
  const entries = isFull ? [] : older.entries(id, next);
  if (entries === "loading") return false;
  send(raft, progress, prevTerm, entries);
  if (isFull) progress.appendFlowPaused = true;
  return true;
}

function send(raft: RaftState, progress: Progress, prevTerm: number, entries: Entry[]): void {
  const { log } = raft;
  const message = newMessage(MessageType.MsgApp, progress.id);
  message.index = progress.next - 1;
  message.logTerm = prevTerm;
  message.entries = entries;
  message.commit = log.committed;
  raft.send(message);
  progress.sentEntries(entries.length, payloadsSize(entries) + entries.length * raft.config.inflightEntryBytes);
  progress.sentCommit = log.committed;
}

/**
 * Resumes replication to the followers that were waiting for entries before the storage's first index to be loaded
 * (`older-entries.ts`).
 */
export function resumeReplication(raft: RaftState): void {
  const firstIndex = raft.log.firstIndex();
  for (const progress of raft.tracker.members)
    if (progress.id !== raft.id && progress.next < firstIndex) while (maybeSendAppend(raft, progress, false));
}

function maybeSendSnapshot(raft: RaftState, progress: Progress): boolean {
  const to = progress.id.toString(16);
  // The follower has acknowledged more entries than this leader has. DIVERGES: etcd panics with "need non-empty
  // snapshot". If etcd has a snapshot it continues instead. The follower then ignores new entries at the indexes that
  // it already has, while the leader counts them as stored.
  if (progress.match > raft.log.lastIndex())
    throw new StaleLeaderLogError(to, { committed: progress.match, lastIndex: raft.log.lastIndex() });
  if (!progress.recentActive) {
    raft.logger.debug(`ignore sending snapshot to ${to} since it is not recently active`);
    return false;
  }
  const snapshot = raft.log.snapshot();
  if (snapshot instanceof RaftError) {
    if (snapshot !== SNAPSHOT_TEMPORARILY_UNAVAILABLE) throw new AssertionError(snapshot.message);
    raft.logger.debug(`${raft.hexId} failed to send snapshot to ${to} because snapshot is temporarily unavailable`);
    return false;
  }
  assert(!isEmptySnapshot(snapshot), "need non-empty snapshot");
  const index = snapshotIndex(snapshot);
  raft.logger.debug(
    `${raft.hexId} [firstindex: ${raft.log.firstIndex()}, commit: ${raft.log.committed}] sent snapshot[index: ${index}, ` +
      `term: ${snapshotTerm(snapshot)}] to ${to} [${progress.toString()}]`,
  );
  progress.becomeSnapshot(index);
  raft.logger.debug(`${raft.hexId} paused sending replication messages to ${to} [${progress.toString()}]`);
  const message = newMessage(MessageType.MsgSnap, progress.id);
  message.snapshot = snapshot;
  raft.send(message);
  return true;
}

/** Sends an append to every other member. */
export function broadcastAppend(raft: RaftState): void {
  const { members } = raft.tracker;
  for (let i = 0; i < members.length; i++) {
    const progress = members[i]!;
    if (progress.id !== raft.id) sendAppend(raft, progress);
  }
}

/** Sends a heartbeat to every other member. Its context is the number of the newest waiting read. */
export function broadcastHeartbeat(raft: RaftState): void {
  const context = raft.readOnly.heartbeatContext();
  for (const progress of raft.tracker.members) {
    if (progress.id === raft.id) continue;
    const message = newMessage(MessageType.MsgHeartbeat, progress.id);
    // Cap the commit index at the follower's match index, because its later entries may differ from the leader's.
    message.commit = Math.min(progress.match, raft.log.committed);
    message.context = context;
    raft.send(message);
    progress.sentCommit = message.commit;
  }
}
