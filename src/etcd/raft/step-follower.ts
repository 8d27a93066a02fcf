/**
 * Message handling for a follower. Candidates share its handlers for the leader's appends, heartbeats and snapshots.
 */
import { ReadOnlyOption } from "./config.ts";
import { describeConfState } from "./describe.ts";
import { CampaignType, hup } from "./election.ts";
import { restoreConfig } from "./membership.ts";
import { PROPOSAL_DROPPED, type RaftError } from "./raft-error.ts";
import type { RaftState } from "./raft-state.ts";
import { StateType } from "./state-type.ts";
import { becomeFollower } from "./transition.ts";
import {
  emptyConfState,
  type Message,
  MessageType,
  NONE,
  newMessage,
  type Snapshot,
  snapshotIndex,
  snapshotTerm,
} from "./types.ts";
import { UNKNOWN } from "./unstable-log.ts";

export function stepFollower(raft: RaftState, message: Message): RaftError | undefined {
  switch (message.type) {
    case MessageType.MsgProp:
      if (raft.lead === NONE) {
        raft.logger.info(`${raft.hexId} no leader at term ${raft.term}; dropping proposal`);
        return PROPOSAL_DROPPED;
      }
      if (raft.config.disableProposalForwarding) {
        raft.logger.info(
          `${raft.hexId} not forwarding to leader ${raft.lead.toString(16)} at term ${raft.term}; dropping proposal`,
        );
        return PROPOSAL_DROPPED;
      }
      // DIVERGES (ADR 0070): a proposal keeps its term, if it has one. No leader of another term then accepts it.
      message.to = raft.lead;
      raft.send(message);
      return undefined;
    case MessageType.MsgApp:
      raft.electionElapsed = 0;
      raft.lead = message.from;
      handleAppend(raft, message);
      return undefined;
    case MessageType.MsgHeartbeat:
      raft.electionElapsed = 0;
      raft.lead = message.from;
      handleHeartbeat(raft, message);
      return undefined;
    case MessageType.MsgSnap:
      raft.electionElapsed = 0;
      raft.lead = message.from;
      handleSnapshot(raft, message);
      return undefined;
    case MessageType.MsgTransferLeader:
      if (raft.lead === NONE) {
        raft.logger.info(`${raft.hexId} no leader at term ${raft.term}; dropping leader transfer msg`);
        return undefined;
      }
      forwardToLeader(raft, message);
      return undefined;
    case MessageType.MsgForgetLeader:
      if (raft.readOnly.option === ReadOnlyOption.ReadOnlyLeaseBased) {
        raft.logger.error("ignoring MsgForgetLeader due to ReadOnlyLeaseBased");
      } else if (raft.lead !== NONE) {
        raft.logger.info(`${raft.hexId} forgetting leader ${raft.lead.toString(16)} at term ${raft.term}`);
        raft.lead = NONE;
      }
      return undefined;
    case MessageType.MsgTimeoutNow:
      raft.logger.info(
        `${raft.hexId} [term ${raft.term}] received MsgTimeoutNow from ${message.from.toString(16)} and starts an election ` +
          "to get leadership.",
      );
      // A leadership transfer skips the pre-vote: the leader requested the election, so it is no disruption.
      hup(raft, CampaignType.Transfer);
      return undefined;
    case MessageType.MsgReadIndex:
      if (raft.lead === NONE) {
        raft.logger.info(`${raft.hexId} no leader at term ${raft.term}; dropping index reading msg`);
        return undefined;
      }
      forwardToLeader(raft, message);
      return undefined;
    case MessageType.MsgReadIndexResp: {
      const [request] = message.entries;
      if (request === undefined || message.entries.length !== 1) {
        raft.logger.error(
          `${raft.hexId} invalid format of MsgReadIndexResp from ${message.from.toString(16)}, entries count: ` +
            message.entries.length,
        );
        return undefined;
      }
      raft.readStates.push({ index: message.index, requestCtx: request.data });
      return undefined;
    }
    default:
      return undefined;
  }
}

/**
 * Forwards a request to the leader. Clears the term, which is set if another peer has already forwarded the message.
 */
function forwardToLeader(raft: RaftState, message: Message): void {
  message.to = raft.lead;
  message.term = 0;
  raft.send(message);
}

/**
 * True if the leader has another entry than one that this node has committed. That happens only if the others have gone
 * on without writes that this node holds. A leader with a shorter log is answered, and then stops (replication.ts).
 * DIVERGES: etcd acknowledges its own entries as the leader's, and then stays behind without saying why (ADR 0061).
 */
function contradictsCommitted(raft: RaftState, { index, logTerm, entries, commit }: Message): boolean {
  const { log } = raft;
  if (Math.max(commit, index + entries.length) < log.committed) return false;
  const committedCount = Math.min(entries.length, log.committed - index);
  const entry = committedCount > 0 ? entries[committedCount - 1] : undefined;
  const ownTerm = log.termOrZero(entry?.index ?? index);
  if (ownTerm === 0 || ownTerm === (entry?.term ?? logTerm)) return false;
  if (!raft.hasReportedDivergence)
    raft.logger.error(
      "this member holds committed writes that the cluster has given up, and cannot follow it. Its data may be their " +
        "only copy: keep a copy of its data directory, and then replace the member",
    );
  raft.hasReportedDivergence = true;
  return true;
}

/** Appends the leader's entries, or rejects them with a hint of where the logs may match. */
export function handleAppend(raft: RaftState, message: Message): void {
  const { log } = raft;
  const response = newMessage(MessageType.MsgAppResp, message.from);
  if (message.index <= log.committed && contradictsCommitted(raft, message)) return;
  if (message.index < log.committed) {
    response.index = log.committed;
    raft.send(response);
    return;
  }
  const last = log.maybeAppend(message.index, message.logTerm, message.entries, message.commit);
  if (last !== UNKNOWN) {
    response.index = last;
    raft.send(response);
    return;
  }
  raft.logger.debug(
    `${raft.hexId} [logterm: ${log.termOrZero(message.index)}, index: ${message.index}] rejected MsgApp ` +
      `[logterm: ${message.logTerm}, index: ${message.index}] from ${message.from.toString(16)}`,
  );
  // Entries with a term above the leader's `logTerm` cannot match, so the hint is the last entry before them.
  const hint = log.findConflictByTerm(Math.min(message.index, log.lastIndex()), message.logTerm);
  response.index = message.index;
  response.reject = true;
  response.rejectHint = hint.index;
  response.logTerm = hint.term;
  raft.send(response);
}

export function handleHeartbeat(raft: RaftState, message: Message): void {
  const { doubt, log } = raft;
  if (doubt?.isCopy !== true) log.commitTo(message.commit);
  // The leader assumes that the logs match up to the commit index it sends. A node that was started from an older copy
  // of its data (`doubt.ts`) may have other entries there, so check the term.
  else if (message.commit <= log.lastIndex()) log.maybeCommit(message.commit, message.term);
  else {
    doubt.replaceLeader(message.from);
    return;
  }
  const response = newMessage(MessageType.MsgHeartbeatResp, message.from);
  response.context = message.context;
  raft.send(response);
}

export function handleSnapshot(raft: RaftState, message: Message): void {
  const { snapshot } = message;
  const restored = snapshot !== undefined && restoreSnapshot(raft, snapshot);
  raft.logger.info(
    `${raft.hexId} [commit: ${raft.log.committed}] ${restored ? "restored" : "ignored"} snapshot ` +
      `[index: ${snapshotIndex(snapshot)}, term: ${snapshotTerm(snapshot)}]`,
  );
  const response = newMessage(MessageType.MsgAppResp, message.from);
  response.index = restored ? raft.log.lastIndex() : raft.log.committed;
  raft.send(response);
}

/**
 * Replaces the log and the configuration with those of a snapshot. Returns false if the snapshot is not needed, or if
 * its configuration lacks this node.
 */
function restoreSnapshot(raft: RaftState, snapshot: Snapshot): boolean {
  const { log } = raft;
  const index = snapshotIndex(snapshot);
  const term = snapshotTerm(snapshot);
  if (index <= log.committed) return false;
  if (raft.state !== StateType.StateFollower) {
    // This should be unreachable. Step down anyway, because a leader must never install another node's snapshot.
    raft.logger.warn(`${raft.hexId} attempted to restore snapshot as leader; should never happen`);
    becomeFollower(raft, raft.term + 1, NONE);
    return false;
  }
  const state = snapshot.metadata?.confState ?? emptyConfState();
  // learnersNext needs no check, because it is a subset of votersOutgoing.
  const member = [state.voters, state.learners, state.votersOutgoing].some((ids) => ids.includes(raft.id));
  if (!member) {
    raft.logger.warn(
      `${raft.hexId} attempted to restore snapshot but it is not in the ConfState ${describeConfState(state)}; should never happen`,
    );
    return false;
  }
  const position = (): string =>
    `${raft.hexId} [commit: ${log.committed}, lastindex: ${log.lastIndex()}, lastterm: ${log.lastTerm()}]`;
  if (log.matchTerm(index, term)) {
    raft.logger.info(`${position()} fast-forwarded commit to snapshot [index: ${index}, term: ${term}]`);
    log.commitTo(index);
    return false;
  }
  log.restore(snapshot);
  restoreConfig(raft, state);
  raft.logger.info(`${position()} restored snapshot [index: ${index}, term: ${term}]`);
  return true;
}
