/**
 * One raft node: its state and its two inputs, `step` (a message) and `tick` (time). What a message does is decided by
 * the role that the node has: step-leader, step-follower, step-candidate. Keeps the behaviour of raft.go (etcd-io/raft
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

  /** One unit of time. */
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
      // A transfer that takes longer has failed; this node keeps leading.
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
   * Takes a message. Raft owns it from now on (it may be forwarded, and its entries may enter the log).
   * Returns why a proposal was not taken, else undefined.
   */
  step(message: Message): RaftError | undefined {
    if (this.doubt !== undefined && (message.type === MessageType.MsgVote || message.type === MessageType.MsgPreVote))
      this.doubt.observe(message);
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

  /** Deals with a message of another term; false when that was all there was to do. */
  #admitTerm(message: Message): boolean {
    return message.term > this.term ? this.#admitHigherTerm(message) : this.#answerLowerTerm(message);
  }

  #admitHigherTerm(message: Message): boolean {
    const { type } = message;
    if (type === MessageType.MsgVote || type === MessageType.MsgPreVote) {
      const forced = equalBytes(message.context, CAMPAIGN_TRANSFER_CONTEXT);
      const inLease = this.config.checkQuorum && this.lead !== NONE && this.electionElapsed < this.config.electionTick;
      if (!forced && inLease) {
        // Within an election timeout of hearing from a leader nobody else gets a vote (Raft thesis, 4.2.3).
        this.logger.info(
          `${this.hexId} [logterm: ${this.log.lastTerm()}, index: ${this.log.lastIndex()}, vote: ${this.vote.toString(16)}] ` +
            `ignored ${messageTypeName(type)} from ${message.from.toString(16)} [logterm: ${message.logTerm}, index: ${message.index}] ` +
            `at term ${this.term}: lease is not expired (remaining ticks: ${this.config.electionTick - this.electionElapsed})`,
        );
        return false;
      }
    }
    // A pre-vote asks about a future term without entering it, and a grant repeats the term asked for. A rejected
    // pre-vote names the term of the voter, which is one to follow.
    if (type === MessageType.MsgPreVote || (type === MessageType.MsgPreVoteResp && !message.reject)) return true;
    this.logger.info(
      `${this.hexId} [term: ${this.term}] received a ${messageTypeName(type)} message with higher term from ` +
        `${message.from.toString(16)} [term: ${message.term}]`,
    );
    const fromLeader = type === MessageType.MsgApp || type === MessageType.MsgHeartbeat || type === MessageType.MsgSnap;
    const { electionElapsed } = this;
    becomeFollower(this, message.term, fromLeader ? message.from : NONE);
    // DIVERGES: only a vote that is granted makes this node wait again. A candidate that nobody can elect would keep it
    // from its turn.
    if (type === MessageType.MsgVote) this.electionElapsed = electionElapsed;
    return true;
  }

  #answerLowerTerm(message: Message): false {
    const { type } = message;
    if (
      (this.config.checkQuorum || this.config.preVote) &&
      (type === MessageType.MsgHeartbeat || type === MessageType.MsgApp)
    ) {
      // A leader of a lower term: either an old message, or we advanced our term while cut off and our vote requests
      // are ignored. Our higher term in this answer makes it step down, so that we are not stuck.
      this.send(newMessage(MessageType.MsgAppResp, message.from));
    } else if (type === MessageType.MsgPreVote) {
      // Silence could deadlock candidates of different terms when pre-vote was switched on in a running group.
      this.logger.info(
        `${this.hexId} [logterm: ${this.log.lastTerm()}, index: ${this.log.lastIndex()}, vote: ${this.vote.toString(16)}] ` +
          `rejected ${messageTypeName(type)} from ${message.from.toString(16)} [logterm: ${message.logTerm}, index: ${message.index}] ` +
          `at term ${this.term}`,
      );
      const answer = newMessage(MessageType.MsgPreVoteResp, message.from);
      answer.term = this.term;
      answer.reject = true;
      this.send(answer);
    } else if (type === MessageType.MsgStorageAppendResp) {
      // The entries may have been replaced in a later term, so they do not count as stable. A snapshot is committed
      // state and does.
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
      // The joint configuration is applied: propose to leave it. Only a leadership transfer can drop this proposal;
      // then the next applied entry tries again, or the next leader does.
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
