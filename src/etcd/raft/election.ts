/** Elections: campaigning, counting votes, and voting (Raft paper, 5.2 and 5.4.1; thesis, 9.6 for pre-votes). */
import { AssertionError } from "../../base/assert.ts";
import { EMPTY_BYTES, utf8 } from "../../base/bytes.ts";
import { messageTypeName } from "./names.ts";
import type { VoteResult } from "./quorum/vote-result.ts";
import { RaftError } from "./raft-error.ts";
import type { RaftLog } from "./raft-log.ts";
import type { RaftState } from "./raft-state.ts";
import { StateType } from "./state-type.ts";
import { becomeCandidate, becomePreCandidate } from "./transition.ts";
import { EntryType, type Message, MessageType, NONE, newMessage } from "./types.ts";

/** The kind of campaign that a node starts. */
export const CampaignType = {
  /** The pre-vote phase, which does not increment the term. */
  PreElection: 0,
  /** A regular election. */
  Election: 1,
  /** An election for a leadership transfer. Voters take part even though they have an active leader. */
  Transfer: 2,
} as const;
export type CampaignType = (typeof CampaignType)[keyof typeof CampaignType];

/** Marks the vote requests of a leadership transfer; this text is part of the protocol between peers. */
export const CAMPAIGN_TRANSFER_CONTEXT: Uint8Array = utf8("CampaignTransfer");

/** Returns the kind of campaign to start after an election timeout. */
export function campaignTypeForTimeout(raft: RaftState): CampaignType {
  return raft.config.preVote ? CampaignType.PreElection : CampaignType.Election;
}

/** Handles MsgHup: starts a campaign if this node is eligible. */
export function hup(raft: RaftState, type: CampaignType): void {
  if (raft.state === StateType.StateLeader) {
    raft.logger.debug(`${raft.hexId} ignoring MsgHup because already leader`);
    return;
  }
  if (!raft.promotable()) {
    raft.logger.warn(`${raft.hexId} is unpromotable and can not campaign`);
    return;
  }
  if (hasUnappliedConfChanges(raft)) {
    raft.logger.warn(
      `${raft.hexId} cannot campaign at term ${raft.term} since there are still pending configuration changes to apply`,
    );
    return;
  }
  raft.logger.info(`${raft.hexId} is starting a new election at term ${raft.term}`);
  campaign(raft, type);
}

/**
 * True if a committed configuration change is not applied yet, so that this node's view of the membership is outdated.
 */
function hasUnappliedConfChanges({ log }: RaftState): boolean {
  return hasConfChanges(log, log.applied, log.committed);
}

/** True if the log has a configuration change at an index in (after, last]. */
export function hasConfChanges(log: RaftLog, after: number, last: number): boolean {
  let lo = after + 1;
  const hi = last + 1;
  while (lo < hi) {
    // Scan in pages, because the range can be large.
    const page = log.slice(lo, hi, log.maxApplyingSize);
    if (page instanceof RaftError || page.length === 0)
      throw new AssertionError(`error scanning unapplied entries [${lo}, ${hi})`);
    for (const entry of page) if (entry.type !== EntryType.EntryNormal) return true;
    lo += page.length;
  }
  return false;
}

/** Becomes a candidate or pre-candidate and requests a vote from every voter, including this node. */
export function campaign(raft: RaftState, type: CampaignType): void {
  if (!raft.promotable()) raft.logger.warn(`${raft.hexId} is unpromotable; campaign() should have been called`);
  let request: MessageType;
  let response: MessageType;
  let term: number;
  if (type === CampaignType.PreElection) {
    becomePreCandidate(raft);
    request = MessageType.MsgPreVote;
    response = MessageType.MsgPreVoteResp;
    term = raft.term + 1;
  } else {
    becomeCandidate(raft);
    request = MessageType.MsgVote;
    response = MessageType.MsgVoteResp;
    term = raft.term;
  }
  const lastIndex = raft.log.lastIndex();
  const lastTerm = raft.log.lastTerm();
  for (const id of raft.tracker.config.voters.ids().ids) {
    if (id === raft.id) {
      // This node's own vote counts only once it is durable, so it is sent as a message to itself.
      const vote = newMessage(response, id);
      vote.term = term;
      raft.send(vote);
      continue;
    }
    raft.logger.info(
      `${raft.hexId} [logterm: ${lastTerm}, index: ${lastIndex}] sent ${messageTypeName(request)} request to ` +
        `${id.toString(16)} at term ${raft.term}`,
    );
    const message = newMessage(request, id);
    message.term = term;
    message.index = lastIndex;
    message.logTerm = lastTerm;
    message.context = type === CampaignType.Transfer ? CAMPAIGN_TRANSFER_CONTEXT : EMPTY_BYTES;
    raft.send(message);
  }
}

/** Records a vote response and returns the current result of the election. */
export function poll(raft: RaftState, message: Message): VoteResult {
  const name = messageTypeName(message.type);
  raft.logger.info(
    `${raft.hexId} received ${name}${message.reject ? " rejection" : ""} from ${message.from.toString(16)} at term ${raft.term}`,
  );
  raft.tracker.recordVote(message.from, !message.reject);
  const { granted, rejected, result } = raft.tracker.tallyVotes();
  raft.logger.info(`${raft.hexId} has received ${granted} ${name} votes and ${rejected} vote rejections`);
  return result;
}

/**
 * Handles a vote or pre-vote request whose term is not lower than this node's. Learners also vote: a promoted learner
 * may not know of its promotion yet, and its vote may be needed to elect the leader from which it would learn of it.
 */
export function handleVoteRequest(raft: RaftState, message: Message): void {
  const { type, from } = message;
  const canVote =
    // This node has already voted for the same candidate.
    raft.vote === from ||
    // This node has not voted in this term and knows no leader.
    (raft.vote === NONE && raft.lead === NONE) ||
    // The request is a pre-vote for a future term.
    (type === MessageType.MsgPreVote && message.term > raft.term);
  const grant =
    canVote && raft.mayElect(message.index, message.logTerm) && raft.log.isUpToDate(message.index, message.logTerm);
  raft.logger.info(
    `${raft.hexId} [logterm: ${raft.log.lastTerm()}, index: ${raft.log.lastIndex()}, vote: ${raft.vote.toString(16)}] ` +
      `${grant ? "cast" : "rejected"} ${messageTypeName(type)} ${grant ? "for" : "from"} ${from.toString(16)} ` +
      `[logterm: ${message.logTerm}, index: ${message.index}] at term ${raft.term}`,
  );
  const responseType = type === MessageType.MsgVote ? MessageType.MsgVoteResp : MessageType.MsgPreVoteResp;
  const response = newMessage(responseType, from);
  if (grant) {
    // Respond with the request's term. In a pre-vote this node's own term is lower, and the candidate would ignore the
    // response as stale.
    response.term = message.term;
    raft.send(response);
    if (type === MessageType.MsgVote) {
      raft.electionElapsed = 0;
      raft.vote = from;
    }
  } else if (raft.term > 0) {
    // A rejection needs a term. Only a node in doubt refuses a pre-vote before it has one, and it then stays silent.
    response.term = raft.term;
    response.reject = true;
    raft.send(response);
  }
}
