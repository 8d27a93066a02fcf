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
 * Handles MsgReadIndex. The request is queued until the leader has committed an entry in its term. It is then served,
 * after a quorum has confirmed the leadership if necessary.
 * DIVERGES: in a single-node group, etcd-io/raft responds without waiting for that commit (ADR 0035).
 */
export function handleReadIndex(raft: RaftState, message: Message): void {
  if (raft.committedEntryInCurrentTerm()) confirmOrRespond(raft, message);
  else raft.pendingReadIndexMessages.push(message);
}

/**
 * Returns the commit index if this node is the leader and only voter and has committed an entry in its term. It can
 * then serve a read without contacting other nodes. Otherwise returns -1.
 */
export function ownReadIndex(raft: RaftState): number {
  const isAlone = raft.state === StateType.StateLeader && raft.tracker.isOnlyVoter(raft.id);
  return isAlone && raft.committedEntryInCurrentTerm() ? raft.log.committed : -1;
}

/** Processes the reads that were queued until the first commit of the term. */
export function releasePendingReadIndexMessages(raft: RaftState): void {
  if (raft.pendingReadIndexMessages.length === 0) return;
  if (!raft.committedEntryInCurrentTerm()) {
    raft.logger.error("pending MsgReadIndex should be released only after first commit in current term");
    return;
  }
  const messages = raft.pendingReadIndexMessages;
  raft.pendingReadIndexMessages = [];
  for (const message of messages) confirmOrRespond(raft, message);
}

function confirmOrRespond(raft: RaftState, message: Message): void {
  const { option } = raft.readOnly;
  switch (option) {
    case ReadOnlyOption.ReadOnlySafe:
      if (raft.tracker.isOnlyVoter(raft.id) || isQuorumWithRequester(raft, message.from)) {
        respondToReadIndex(raft, message, raft.log.committed);
        return;
      }
      raft.readOnly.addRequest(raft.log.committed, message);
      raft.readOnly.receiveAck(raft.id, raft.readOnly.heartbeatContext());
      broadcastHeartbeat(raft);
      return;
    case ReadOnlyOption.ReadOnlyLeaseBased:
      respondToReadIndex(raft, message, raft.log.committed);
      return;
    default:
      unreachable(option);
  }
}

/**
 * Whether this leader and the requesting voter form a quorum, as in a group of three. No heartbeat round is needed
 * then. DIVERGES: etcd-io/raft always sends one (ADR 0037).
 *
 * Why this is safe: the voter sent its request after the read started, and regarded this node as its leader, so its
 * term was at most this leader's. A newer leader therefore had neither that voter's vote then, nor this node's vote
 * now. So every write acknowledged before the read started is in this node's log, at or below its commit index.
 */
function isQuorumWithRequester(raft: RaftState, requester: bigint): boolean {
  if (requester === NONE || requester === raft.id) return false;
  const votes = new Map([
    [raft.id, true],
    [requester, true],
  ]);
  return raft.tracker.config.voters.voteResult(votes) === VoteResult.VoteWon;
}

/**
 * Reports that a read may be served at `index`: as a ReadState for a local request, or as MsgReadIndexResp to the
 * requesting follower.
 */
export function respondToReadIndex(raft: RaftState, request: Message, index: number): void {
  if (request.from === NONE || request.from === raft.id) {
    raft.readStates.push({ index, requestCtx: request.entries[0]?.data ?? EMPTY_BYTES });
    return;
  }
  const response = newMessage(MessageType.MsgReadIndexResp, request.from);
  response.index = index;
  response.entries = request.entries;
  raft.send(response);
}
