/** Message handling for a leader. */
import { AssertionError } from "../../base/assert.ts";
import { EMPTY_BYTES } from "../../base/bytes.ts";
import { asConfChangeV2, describeConfChange } from "./conf-change.ts";
import { entryConfChange } from "./conf-change-codec.ts";
import { ReadOnlyOption } from "./config.ts";
import { PROPOSAL_DROPPED, type RaftError } from "./raft-error.ts";
import type { RaftState } from "./raft-state.ts";
import { handleReadIndex, releasePendingReadIndexMessages, respondToReadIndex } from "./read-index.ts";
import { broadcastAppend, broadcastHeartbeat, maybeSendAppend, sendAppend } from "./replication.ts";
import { type Progress, ProgressState } from "./tracker/progress.ts";
import { becomeFollower } from "./transition.ts";
import { EntryType, type Message, MessageType, NONE, newEntry, newMessage } from "./types.ts";

export function stepLeader(raft: RaftState, message: Message): RaftError | undefined {
  switch (message.type) {
    case MessageType.MsgBeat:
      broadcastHeartbeat(raft);
      return undefined;
    case MessageType.MsgCheckQuorum:
      checkQuorum(raft);
      return undefined;
    case MessageType.MsgProp:
      return handleProposal(raft, message);
    case MessageType.MsgReadIndex:
      handleReadIndex(raft, message);
      return undefined;
    case MessageType.MsgForgetLeader:
      return undefined;
    default:
      break;
  }
  const progress = raft.tracker.get(message.from);
  if (progress === undefined) {
    raft.logger.debug(`${raft.hexId} no progress available for ${message.from.toString(16)}`);
    return undefined;
  }
  switch (message.type) {
    case MessageType.MsgAppResp:
      progress.recentActive = true;
      if (message.reject) handleRejection(raft, progress, message);
      else handleAcknowledgement(raft, progress, message.index);
      return undefined;
    case MessageType.MsgHeartbeatResp:
      handleHeartbeatResponse(raft, progress, message);
      return undefined;
    case MessageType.MsgSnapStatus:
      handleSnapshotStatus(raft, progress, message.reject);
      return undefined;
    case MessageType.MsgUnreachable:
      // The in-flight appends are probably lost, so go back to probing.
      if (progress.state === ProgressState.StateReplicate) progress.becomeProbe();
      raft.logger.debug(
        `${raft.hexId} failed to send message to ${message.from.toString(16)} because it is unreachable [${progress.toString()}]`,
      );
      return undefined;
    case MessageType.MsgTransferLeader:
      transferLeader(raft, progress);
      return undefined;
    default:
      return undefined;
  }
}

/** Steps down if the leader has not heard from a quorum for an election timeout (Raft thesis, 6.2). */
function checkQuorum(raft: RaftState): void {
  if (!raft.tracker.quorumActive()) {
    raft.logger.warn(`${raft.hexId} stepped down to follower since quorum is not active`);
    becomeFollower(raft, raft.term, NONE);
  }
  for (const progress of raft.tracker.members) if (progress.id !== raft.id) progress.recentActive = false;
}

function handleProposal(raft: RaftState, message: Message): RaftError | undefined {
  const { entries } = message;
  if (entries.length === 0) throw new AssertionError(`${raft.hexId} stepped empty MsgProp`);
  // A leader that was removed from the configuration keeps leading, but accepts no new proposals.
  if (raft.tracker.get(raft.id) === undefined) return PROPOSAL_DROPPED;
  if (raft.leadTransferee !== NONE) {
    raft.logger.debug(
      `${raft.hexId} [term ${raft.term}] transfer leadership to ${raft.leadTransferee.toString(16)} is in progress; dropping proposal`,
    );
    return PROPOSAL_DROPPED;
  }
  for (let i = 0; i < entries.length; i++)
    if (entries[i]!.type !== EntryType.EntryNormal && !admitConfChange(raft, message, i)) return PROPOSAL_DROPPED;
  const dropped = raft.appendEntries(entries);
  if (dropped !== undefined) return dropped;
  broadcastAppend(raft);
  return undefined;
}

/**
 * Checks a proposed configuration change against the active configuration, and replaces a rejected change with an empty
 * entry. The check is best effort, because the active configuration may lag behind the log. Returns false if the entry
 * is malformed.
 */
function admitConfChange(raft: RaftState, message: Message, position: number): boolean {
  const change = entryConfChange(message.entries[position]!);
  if (change === undefined) {
    // Peers forward proposals, so these bytes are untrusted input.
    raft.logger.warn(`${raft.hexId} dropping proposal with a malformed conf change`);
    return false;
  }
  const { config } = raft.tracker;
  const { applied } = raft.log;
  const wantsLeaveJoint = asConfChangeV2(change).changes.length === 0;
  const refusal =
    raft.pendingConfIndex > applied
      ? `possible unapplied conf change at index ${raft.pendingConfIndex} (applied to ${applied})`
      : config.isJoint && !wantsLeaveJoint
        ? "must transition out of joint config first"
        : !config.isJoint && wantsLeaveJoint
          ? "not in joint state; refusing empty conf change"
          : undefined;
  if (refusal !== undefined && !raft.config.disableConfChangeValidation) {
    raft.logger.info(
      `${raft.hexId} ignoring conf change ${describeConfChange(change)} at config ${config.toString()}: ${refusal}`,
    );
    message.entries[position] = newEntry(EMPTY_BYTES);
  } else {
    raft.pendingConfIndex = raft.log.lastIndex() + position + 1;
  }
  return true;
}

/**
 * Handles a rejected append: the follower's log lacks the entry that precedes the appended ones. The follower's hint
 * (rejectHint, logTerm) is the last position at which the logs may match. Example:
 *
 *   index     1 2 3 4 5 6 7 8 9
 *   leader    1 3 3 3 5 5 5 5 5
 *   follower  1 1 1 1 2 2            hint: index 6, term 2
 *
 * At indexes 2 to 6 the leader's terms exceed 2. Terms never decrease within a log, so none of these can match, and the
 * next probe is at index 1. Together with the follower's own search, this takes one probe per term instead of one per
 * entry.
 */
function handleRejection(raft: RaftState, progress: Progress, message: Message): void {
  const from = message.from.toString(16);
  raft.logger.debug(
    `${raft.hexId} received MsgAppResp(rejected, hint: (index ${message.rejectHint}, term ${message.logTerm})) from ${from} ` +
      `for index ${message.index}`,
  );
  let nextProbe = message.rejectHint;
  if (message.logTerm > 0) {
    nextProbe = raft.log.findConflictByTerm(nextProbe, message.logTerm).index;
    if (nextProbe < raft.log.firstIndex())
      nextProbe = raft.config.olderEntries?.lastIndexUpToTerm(nextProbe, message.logTerm) ?? nextProbe;
  }
  if (!progress.maybeDecreaseTo(message.index, nextProbe)) return;
  raft.logger.debug(`${raft.hexId} decreased progress of ${from} to [${progress.toString()}]`);
  if (progress.state === ProgressState.StateReplicate) progress.becomeProbe();
  sendAppend(raft, progress);
}

/** Handles a successful MsgAppResp: a follower, or the leader itself, has durably stored the log up to `index`. */
function handleAcknowledgement(raft: RaftState, progress: Progress, index: number): void {
  // An acknowledgement of the known match index still moves a follower out of StateProbe. It does not in StateSnapshot,
  // where the follower needs the snapshot to continue.
  const confirmsProbe = progress.match === index && progress.state === ProgressState.StateProbe;
  if (!progress.maybeUpdate(index) && !confirmsProbe) return;
  if (progress.state === ProgressState.StateProbe) {
    progress.becomeReplicate();
  } else if (progress.state === ProgressState.StateSnapshot) {
    // Resume replication as soon as the leader's log continues the follower's, whichever snapshot the follower
    // installed.
    if (progress.match + 1 >= raft.log.firstIndex()) {
      raft.logger.debug(
        `${raft.hexId} recovered from needing snapshot, resumed sending replication messages to ${progress.id.toString(16)} [${progress.toString()}]`,
      );
      progress.becomeProbe();
      progress.becomeReplicate();
    }
  } else {
    progress.inflights.freeUpTo(index);
  }

  const self = progress.id === raft.id;
  if (raft.maybeCommit()) {
    releasePendingReadIndexMessages(raft);
    broadcastAppend(raft);
  } else if (!self && progress.canBumpCommit(raft.log.committed)) {
    // Send the commit index now, instead of with the next heartbeat.
    sendAppend(raft, progress);
  }
  if (self) return;
  // The acknowledgement may have freed space in the inflight window for several messages.
  while (maybeSendAppend(raft, progress, false));
  if (progress.id === raft.leadTransferee && progress.match === raft.log.lastIndex()) {
    const to = progress.id.toString(16);
    raft.logger.info(`${raft.hexId} sent MsgTimeoutNow to ${to} after received MsgAppResp`);
    raft.send(newMessage(MessageType.MsgTimeoutNow, progress.id));
  }
}

function handleHeartbeatResponse(raft: RaftState, progress: Progress, message: Message): void {
  progress.recentActive = true;
  progress.appendFlowPaused = false;
  if (raft.config.applyUnstableEntries && message.index > 0 && message.index <= raft.log.lastIndex()) {
    progress.noteReceived(message.index, message.reject);
    while (maybeSendAppend(raft, progress, false));
  }
  // If the inflight window is full, this sends an empty append, whose response shows whether the in-flight messages
  // were lost. A follower that is up to date but in StateProbe also gets one, to return it to StateReplicate.
  if (progress.match < raft.log.lastIndex() || progress.state === ProgressState.StateProbe) sendAppend(raft, progress);
  if (raft.readOnly.option !== ReadOnlyOption.ReadOnlySafe || message.context.length === 0) return;
  raft.readOnly.receiveAck(message.from, message.context);
  for (const { request, index } of raft.readOnly.advance(raft.tracker.config.voters))
    respondToReadIndex(raft, request, index);
}

function handleSnapshotStatus(raft: RaftState, progress: Progress, failed: boolean): void {
  if (progress.state !== ProgressState.StateSnapshot) return;
  // After a failure, probe from the follower's match index and not from the snapshot's index.
  if (failed) progress.pendingSnapshot = 0;
  progress.becomeProbe();
  raft.logger.debug(
    `${raft.hexId} snapshot ${failed ? "failed" : "succeeded"}, resumed sending replication messages to ` +
      `${progress.id.toString(16)} [${progress.toString()}]`,
  );
  // Pause appends until the follower's MsgAppResp or, after a failure, until its next heartbeat response.
  progress.appendFlowPaused = true;
}

/** Starts a leadership transfer (Raft thesis, 3.10). The target campaigns as soon as it has the whole log. */
function transferLeader(raft: RaftState, progress: Progress): void {
  if (progress.isLearner) {
    raft.logger.debug(`${raft.hexId} is learner. Ignored transferring leadership`);
    return;
  }
  const transferee = progress.id;
  const to = transferee.toString(16);
  const previous = raft.leadTransferee;
  if (previous !== NONE) {
    if (previous === transferee) {
      raft.logger.info(
        `${raft.hexId} [term ${raft.term}] transfer leadership to ${to} is in progress, ignores request to same node ${to}`,
      );
      return;
    }
    raft.leadTransferee = NONE;
    raft.logger.info(
      `${raft.hexId} [term ${raft.term}] abort previous transferring leadership to ${previous.toString(16)}`,
    );
  }
  if (transferee === raft.id) {
    raft.logger.debug(`${raft.hexId} is already leader. Ignored transferring leadership to self`);
    return;
  }
  raft.logger.info(`${raft.hexId} [term ${raft.term}] starts to transfer leadership to ${to}`);
  // The transfer has one election timeout to finish.
  raft.electionElapsed = 0;
  raft.leadTransferee = transferee;
  if (progress.match === raft.log.lastIndex()) {
    raft.send(newMessage(MessageType.MsgTimeoutNow, transferee));
    raft.logger.info(`${raft.hexId} sends MsgTimeoutNow to ${to} immediately as ${to} already has up-to-date log`);
  } else {
    sendAppend(raft, progress);
  }
}
