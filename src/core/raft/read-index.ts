/** The leader's side of ReadIndex (Raft thesis, 6.4). */
import { unreachable } from "../../base/assert.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { ReadOnlyOption } from "./config.ts";
import { VoteResult } from "./quorum/vote-result.ts";
import type { RaftState } from "./raft-state.ts";
import { broadcastHeartbeat } from "./replication.ts";
import { StateType } from "./state-type.ts";
import { type Message, MessageType, NONE, newMessage } from "./types.ts";

/**
 * Takes a read: answers it, or has a quorum confirm this leader first, or waits for the first commit of the term.
 * DIVERGES: etcd-io/raft answers in a group of one at once (ADR 0035).
 */
export function handleReadIndex(raft: RaftState, message: Message): void {
  if (raft.committedEntryInCurrentTerm()) confirmOrAnswer(raft, message);
  else raft.pendingReadIndexMessages.push(message);
}

/** Index at which this node may serve a read without asking anybody, as the only voter; -1 where others have a say. */
export function ownReadIndex(raft: RaftState): number {
  const isAlone = raft.state === StateType.StateLeader && raft.tracker.isOnlyVoter(raft.id);
  return isAlone && raft.committedEntryInCurrentTerm() ? raft.log.committed : -1;
}

/** Takes up the reads that waited for the first commit of the term. */
export function releasePendingReadIndexMessages(raft: RaftState): void {
  if (raft.pendingReadIndexMessages.length === 0) return;
  if (!raft.committedEntryInCurrentTerm()) {
    raft.logger.error("pending MsgReadIndex should be released only after first commit in current term");
    return;
  }
  const messages = raft.pendingReadIndexMessages;
  raft.pendingReadIndexMessages = [];
  for (const message of messages) confirmOrAnswer(raft, message);
}

function confirmOrAnswer(raft: RaftState, message: Message): void {
  const { option } = raft.readOnly;
  switch (option) {
    case ReadOnlyOption.ReadOnlySafe:
      if (raft.tracker.isOnlyVoter(raft.id) || isQuorumWithAsker(raft, message.from)) {
        answerReadIndex(raft, message, raft.log.committed);
        return;
      }
      raft.readOnly.addRequest(raft.log.committed, message);
      raft.readOnly.receiveAck(raft.id, raft.readOnly.heartbeatContext());
      broadcastHeartbeat(raft);
      return;
    case ReadOnlyOption.ReadOnlyLeaseBased:
      answerReadIndex(raft, message, raft.log.committed);
      return;
    default:
      unreachable(option);
  }
}

/**
 * Whether this leader and the voter that asks are a quorum, as in a group of three. Then nobody else has to confirm the
 * leader. DIVERGES: etcd-io/raft asks all the same (ADR 0037). When the voter sent its request, after the read began,
 * its term was at most ours, since it took us for its leader. So a newer leader did not have its vote by then, nor ours
 * by now, and whatever was acknowledged before the read began is in our log, up to our commit index.
 */
function isQuorumWithAsker(raft: RaftState, asker: bigint): boolean {
  if (asker === NONE || asker === raft.id) return false;
  const votes = new Map([
    [raft.id, true],
    [asker, true],
  ]);
  return raft.tracker.config.voters.voteResult(votes) === VoteResult.VoteWon;
}

/** A read may be served at `index`: tell this node's owner or the follower that asked. */
export function answerReadIndex(raft: RaftState, request: Message, index: number): void {
  if (request.from === NONE || request.from === raft.id) {
    raft.readStates.push({ index, requestCtx: request.entries[0]?.data ?? EMPTY_BYTES });
    return;
  }
  const answer = newMessage(MessageType.MsgReadIndexResp, request.from);
  answer.index = index;
  answer.entries = request.entries;
  raft.send(answer);
}
