/**
 * One raft node: its state and its two inputs, `step` (a message) and `tick` (time). Messages are dispatched by the
 * node's role to step-leader.ts, step-follower.ts or step-candidate.ts. Keeps the behaviour of raft.go (etcd-io/raft
 * v3.7.0).
 */
import { AssertionError } from "../../base/assert.ts";
import { equalBytes } from "../../base/bytes.ts";
import { confChangeEntry } from "./conf-change-codec.ts";
import { type Config, resolveConfig } from "./config.ts";
import { CAMPAIGN_TRANSFER_CONTEXT, campaignTypeForTimeout, handleVoteRequest, hup } from "./election.ts";
import { entriesSize, payloadsSize } from "./entry-size.ts";
import { restoreConfig } from "./membership.ts";
import { messageTypeName } from "./names.ts";
import type { RaftError } from "./raft-error.ts";
import { RaftState } from "./raft-state.ts";
import { StateType } from "./state-type.ts";
import { stepCandidate } from "./step-candidate.ts";
import { stepFollower } from "./step-follower.ts";
import { stepLeader } from "./step-leader.ts";
import { becomeFollower } from "./transition.ts";
import {
  type HardState,
  isEmptyHardState,
  type Message,
  MessageType,
  NONE,
  newMessage,
  type Snapshot,
  snapshotIndex,
} from "./types.ts";

export class Raft extends RaftState {
  /** Starts or restarts from the storage. Throws AssertionError when configuration or storage are inconsistent. */
  constructor(config: Config) {
    const resolved = resolveConfig(config);
    const { hardState, confState } = resolved.storage.initialState();
    super(resolved);
    restoreConfig(this, confState);
    if (hardState !== undefined && !isEmptyHardState(hardState)) this.#load(hardState);
    if (resolved.applied > 0) this.log.appliedTo(resolved.applied, 0);
    becomeFollower(this, this.term, NONE);

    const peers = this.tracker.config.voters.ids().ids.map((id) => id.toString(16));
    this.logger.info(
      `newRaft ${this.hexId} [peers: [${peers.join(",")}], term: ${this.term}, commit: ${this.log.committed}, ` +
        `applied: ${this.log.applied}, lastindex: ${this.log.lastIndex()}, lastterm: ${this.log.lastTerm()}]`,
    );
  }

  #load(state: HardState): void {
    if (state.commit < this.log.committed || state.commit > this.log.lastIndex())
      throw new AssertionError(
        `${this.hexId} state.commit ${state.commit} is out of range [${this.log.committed}, ${this.log.lastIndex()}]`,
      );
    this.log.committed = state.commit;
    this.term = state.term;
    this.vote = state.vote;
  }

  /** Advances the node's logical clock by one tick. */
  tick(): void {
    if (this.state === StateType.StateLeader) this.#tickHeartbeat();
    else this.#tickElection();
  }

  #tickElection(): void {
    this.electionElapsed++;
    this.doubt?.tick();
    if (this.electionElapsed < this.randomizedElectionTimeout) return;
    if (this.promotable()) {
      this.electionElapsed = 0;
      this.#stepSelf(MessageType.MsgHup);
    } else if (this.doubt !== undefined && !this.isLearner) {
      becomeFollower(this, this.term, NONE);
      this.doubt.announce();
    }
  }

  #tickHeartbeat(): void {
    this.heartbeatElapsed++;
    this.electionElapsed++;
    if (this.electionElapsed >= this.config.electionTick) {
      this.electionElapsed = 0;
      if (this.config.checkQuorum) this.#stepSelf(MessageType.MsgCheckQuorum);
      // Abort a leadership transfer that has not finished within an election timeout. This node remains leader.
      if (this.state === StateType.StateLeader && this.leadTransferee !== NONE) this.leadTransferee = NONE;
    }
    if (this.state !== StateType.StateLeader) return;
    if (this.heartbeatElapsed >= this.config.heartbeatTick) {
      this.heartbeatElapsed = 0;
      this.#stepSelf(MessageType.MsgBeat);
    }
  }

  #stepSelf(type: MessageType): void {
    const message = newMessage(type, NONE);
    message.from = this.id;
    this.step(message);
  }

  /**
   * Processes a message. Raft takes ownership of it: it may forward the message or append its entries to the log.
   * Returns an error if a proposal was dropped, otherwise undefined.
   */
  step(message: Message): RaftError | undefined {
    this.doubt?.observe(message);
    if (message.term !== 0 && message.term !== this.term && !this.#admitTerm(message)) return undefined;
    switch (message.type) {
      case MessageType.MsgHup:
        hup(this, campaignTypeForTimeout(this));
        return undefined;
      case MessageType.MsgStorageAppendResp:
        if (message.index !== 0) this.log.unstable.stableTo(message.index, message.logTerm);
        if (message.snapshot !== undefined) this.#appliedSnapshot(message.snapshot);
        return undefined;
      case MessageType.MsgStorageApplyResp: {
        const { entries } = message;
        if (entries.length > 0) {
          this.#appliedTo(entries[entries.length - 1]!.index, entriesSize(entries));
          this.uncommittedSize = Math.max(0, this.uncommittedSize - payloadsSize(entries));
        }
        return undefined;
      }
      case MessageType.MsgVote:
      case MessageType.MsgPreVote:
        handleVoteRequest(this, message);
        return undefined;
      default:
        switch (this.state) {
          case StateType.StateLeader:
            return stepLeader(this, message);
          case StateType.StateFollower:
            return stepFollower(this, message);
          default:
            return stepCandidate(this, message);
        }
    }
  }

  /**
   * Handles a message whose term differs from this node's. Returns false if the message needs no further processing.
   */
  #admitTerm(message: Message): boolean {
    return message.term > this.term ? this.#admitHigherTerm(message) : this.#handleLowerTerm(message);
  }

  #admitHigherTerm(message: Message): boolean {
    const { type } = message;
    if (type === MessageType.MsgVote || type === MessageType.MsgPreVote) {
      const forced = equalBytes(message.context, CAMPAIGN_TRANSFER_CONTEXT);
      const inLease = this.config.checkQuorum && this.lead !== NONE && this.electionElapsed < this.config.electionTick;
      if (!forced && inLease) {
        // Ignore vote requests within an election timeout of the last message from the leader (Raft thesis, 4.2.3).
        this.logger.info(
          `${this.hexId} [logterm: ${this.log.lastTerm()}, index: ${this.log.lastIndex()}, vote: ${this.vote.toString(16)}] ` +
            `ignored ${messageTypeName(type)} from ${message.from.toString(16)} [logterm: ${message.logTerm}, index: ${message.index}] ` +
            `at term ${this.term}: lease is not expired (remaining ticks: ${this.config.electionTick - this.electionElapsed})`,
        );
        return false;
      }
    }
    // A pre-vote request and a granted pre-vote carry a future term, so they do not change this node's term. A rejected
    // pre-vote carries the voter's actual term, which this node must adopt.
    if (type === MessageType.MsgPreVote || (type === MessageType.MsgPreVoteResp && !message.reject)) return true;
    this.logger.info(
      `${this.hexId} [term: ${this.term}] received a ${messageTypeName(type)} message with higher term from ` +
        `${message.from.toString(16)} [term: ${message.term}]`,
    );
    const fromLeader = type === MessageType.MsgApp || type === MessageType.MsgHeartbeat || type === MessageType.MsgSnap;
    const { electionElapsed } = this;
    becomeFollower(this, message.term, fromLeader ? message.from : NONE);
    // DIVERGES: only a granted vote resets the election timer. Otherwise a candidate that cannot win could keep this
    // node from ever campaigning.
    if (type === MessageType.MsgVote) this.electionElapsed = electionElapsed;
    return true;
  }

  #handleLowerTerm(message: Message): false {
    const { type } = message;
    if (
      (this.config.checkQuorum || this.config.preVote) &&
      (type === MessageType.MsgHeartbeat || type === MessageType.MsgApp)
    ) {
      // The sender is a leader of a lower term. Either the message was delayed, or this node advanced its term during a
      // partition and its vote requests are now ignored. The higher term in this response makes that leader step down,
      // so that this node can rejoin.
      this.send(newMessage(MessageType.MsgAppResp, message.from));
    } else if (type === MessageType.MsgPreVote) {
      // Reject explicitly. Dropping the request could deadlock candidates of different terms after pre-vote is enabled
      // in a running group.
      this.logger.info(
        `${this.hexId} [logterm: ${this.log.lastTerm()}, index: ${this.log.lastIndex()}, vote: ${this.vote.toString(16)}] ` +
          `rejected ${messageTypeName(type)} from ${message.from.toString(16)} [logterm: ${message.logTerm}, index: ${message.index}] ` +
          `at term ${this.term}`,
      );
      const response = newMessage(MessageType.MsgPreVoteResp, message.from);
      response.term = this.term;
      response.reject = true;
      this.send(response);
    } else if (type === MessageType.MsgStorageAppendResp) {
      // The written entries may have been replaced in a later term, so they are not marked stable. A snapshot holds
      // committed state, and is valid in any term.
      if (message.index !== 0)
        this.logger.info(
          `${this.hexId} [term: ${this.term}] ignored entry appends from a ${messageTypeName(type)} message with lower term ` +
            `[term: ${message.term}]`,
        );
      if (message.snapshot !== undefined) this.#appliedSnapshot(message.snapshot);
    } else {
      this.logger.info(
        `${this.hexId} [term: ${this.term}] ignored a ${messageTypeName(type)} message with lower term from ` +
          `${message.from.toString(16)} [term: ${message.term}]`,
      );
    }
    return false;
  }

  #appliedTo(index: number, size: number): void {
    const applied = Math.max(index, this.log.applied);
    this.log.appliedTo(applied, size);
    if (this.tracker.config.autoLeave && applied >= this.pendingConfIndex && this.state === StateType.StateLeader) {
      // The joint configuration is applied, so propose to leave it. Only a leadership transfer can drop this proposal.
      // It is then retried when the next entry is applied, or by the next leader.
      const proposal = newMessage(MessageType.MsgProp, NONE);
      proposal.entries = [confChangeEntry(undefined)];
      const error = this.step(proposal);
      if (error === undefined)
        this.logger.info(
          `initiating automatic transition out of joint configuration ${this.tracker.config.toString()}`,
        );
      else
        this.logger.debug(
          `not initiating automatic transition out of joint configuration ${this.tracker.config.toString()}: ${error.message}`,
        );
    }
  }

  #appliedSnapshot(snapshot: Snapshot): void {
    const index = snapshotIndex(snapshot);
    this.log.unstable.stableSnapshotTo(index);
    this.#appliedTo(index, 0);
  }
}
