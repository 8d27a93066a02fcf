/**
 * The state of one raft node, including the pending output that RawNode collects into a Ready: `messages`,
 * `messagesAfterAppend`, `readStates` and the log.
 *
 * The class is internal to this folder. Its fields are public because the modules for elections, replication,
 * membership and roles read and write them. Its inputs, `step` and `tick`, are in raft.ts.
 *
 * Invariants: term and vote never go back; at most one vote per term; `messagesAfterAppend` (votes and
 * acknowledgements) are sent only after all unstable state is durable (Raft thesis, 3.8).
 * Keeps the behaviour of raft.go (etcd-io/raft v3.7.0).
 */

import { AssertionError } from "../../base/assert.ts";
import type { ResolvedConfig } from "./config.ts";
import type { Doubt } from "./doubt.ts";
import { payloadsSize } from "./entry-size.ts";
import { messageTypeName } from "./names.ts";
import { PROPOSAL_DROPPED, type RaftError } from "./raft-error.ts";
import { RaftLog } from "./raft-log.ts";
import type { RaftLogger } from "./raft-logger.ts";
import { ReadOnly, type ReadState } from "./read-only.ts";
import { StateType } from "./state-type.ts";
import { ProgressTracker } from "./tracker/progress-tracker.ts";
import { type Entry, type HardState, type Message, MessageType, NONE, newMessage } from "./types.ts";

export class RaftState {
  readonly id: bigint;
  readonly config: ResolvedConfig;
  readonly logger: RaftLogger;
  readonly log: RaftLog;
  readonly tracker: ProgressTracker;
  term = 0;
  vote: bigint = NONE;
  state: StateType = StateType.StateFollower;
  lead: bigint = NONE;
  isLearner = false;
  /** Restricts this node's votes while its log may lack entries that it has acknowledged (doubt.ts). */
  doubt: Doubt | undefined;
  hasReportedDivergence = false;
  /** Target of the leadership transfer in progress (Raft thesis, 3.10), else NONE. */
  leadTransferee: bigint = NONE;
  /**
   * An index at or above the last pending configuration change. No other change may be proposed until this index is
   * applied, so that only one is in progress at a time.
   */
  pendingConfIndex = 0;
  /**
   * Payload bytes of the uncommitted entries that this leader has appended. It may underestimate, but never
   * overestimates.
   */
  uncommittedSize = 0;
  readOnly: ReadOnly;
  /** Reads that wait for the first commit of this leader's term. */
  pendingReadIndexMessages: Message[] = [];
  /** Ticks since the last election timeout or, on a follower, since the last message from the leader. */
  electionElapsed = 0;
  /** Ticks since the leader last sent heartbeats. Unused in other roles. */
  heartbeatElapsed = 0;
  /**
   * The election timeout in ticks: random in [electionTick, 2 * electionTick), and chosen again on every change of role
   * or term.
   */
  randomizedElectionTimeout = 0;
  /** Messages to other nodes that may be sent immediately. */
  messages: Message[] = [];
  /** Messages to other nodes or to this node that may be delivered only once the current unstable state is durable. */
  messagesAfterAppend: Message[] = [];
  readStates: ReadState[] = [];

  constructor(resolved: ResolvedConfig) {
    this.id = resolved.id;
    this.config = resolved;
    this.logger = resolved.logger;
    this.log = new RaftLog(resolved.storage, resolved.logger, resolved.maxCommittedSizePerReady);
    this.tracker = new ProgressTracker(resolved.maxInflightMsgs, resolved.maxInflightBytes);
    this.readOnly = new ReadOnly(resolved.readOnlyOption);
  }

  /** This node's ID in hexadecimal, for log messages. */
  get hexId(): string {
    return this.id.toString(16);
  }

  hardState(): HardState {
    return { term: this.term, vote: this.vote, commit: this.log.committed };
  }

  /** Queues a message; sender and term are filled in here. */
  send(message: Message): void {
    const { type } = message;
    if (message.from === NONE) message.from = this.id;
    const isVote =
      type === MessageType.MsgVote ||
      type === MessageType.MsgVoteResp ||
      type === MessageType.MsgPreVote ||
      type === MessageType.MsgPreVoteResp;
    if (isVote) {
      // The caller sets the term of vote messages, because a pre-vote uses a future term and not the current one.
      if (message.term === 0) throw new AssertionError(`term should be set when sending ${messageTypeName(type)}`);
    } else if (type !== MessageType.MsgProp) {
      if (message.term !== 0)
        throw new AssertionError(`term should not be set when sending ${messageTypeName(type)} (was ${message.term})`);
      // MsgReadIndex carries no term, so that the leader treats a forwarded one like a local request.
      if (type !== MessageType.MsgReadIndex) message.term = this.term;
    }
    // DIVERGES: with asynchronous storage writes, etcd-io/raft sends vote requests before the term is durable. A
    // candidate can then win and replicate, crash, restart in the previous term, and win the same term again, because
    // its voters repeat their votes. Two different entries then have the same (index, term).
    // test/etcd/raft/async-storage.test.ts reproduces this.
    const request = type === MessageType.MsgVote && this.config.asyncStorageWrites && !this.config.earlyVoteRequests;
    if (
      request ||
      type === MessageType.MsgAppResp ||
      type === MessageType.MsgVoteResp ||
      type === MessageType.MsgPreVoteResp
    ) {
      // Votes and acknowledgements must not be sent before the state that they confirm is durable. Rejections also
      // wait: they are rare, and sending them early has not been proven safe.
      this.messagesAfterAppend.push(message);
      return;
    }
    if (message.to === this.id)
      throw new AssertionError(`message should not be self-addressed when sending ${messageTypeName(type)}`);
    this.messages.push(message);
  }

  /** True if this node may become leader: it is a voter, has no pending snapshot, and may vote for itself. */
  promotable(): boolean {
    const progress = this.tracker.get(this.id);
    if (progress === undefined || progress.isLearner || this.log.hasUnstableSnapshot()) return false;
    return this.mayElect(this.log.lastIndex(), this.log.lastTerm());
  }

  /** Whether the rules of doubt.ts let this node vote for a candidate whose log ends at (index, term). */
  mayElect(index: number, term: number): boolean {
    return this.doubt?.allows({ index, term }) ?? true;
  }

  /**
   * Appends proposed entries and assigns their term and index. A new entry (index 0) is modified in place. An entry
   * that already has an index (a proposal delivered twice within one process) is copied, sharing its payload.
   */
  appendEntries(entries: readonly Entry[]): RaftError | undefined {
    const size = payloadsSize(entries);
    // The limit does not apply to empty payloads, or while there are no uncommitted bytes.
    if (this.uncommittedSize > 0 && size > 0 && this.uncommittedSize + size > this.config.maxUncommittedEntriesSize) {
      this.logger.warn(
        `${this.hexId} appending new entries to log would exceed uncommitted entry size limit; dropping proposal`,
      );
      return PROPOSAL_DROPPED;
    }
    this.uncommittedSize += size;
    let index = this.log.lastIndex();
    const { term } = this;
    const appended: Entry[] = [];
    for (let i = 0; i < entries.length; i++) {
      const entry = entries[i]!;
      index++;
      if (entry.index === 0) {
        entry.term = term;
        entry.index = index;
        appended.push(entry);
      } else {
        appended.push({ type: entry.type, term, index, data: entry.data });
      }
    }
    this.log.append(appended);
    // The leader acknowledges its own entries when they are durable, through this message to itself.
    const ack = newMessage(MessageType.MsgAppResp, this.id);
    ack.index = index;
    this.send(ack);
    return undefined;
  }

  /**
   * Commits the highest entry of this term that a quorum has stored. Returns true if the commit index advanced. For
   * leaders only.
   */
  maybeCommit(): boolean {
    return this.log.maybeCommit(this.tracker.committed(), this.term);
  }

  /**
   * True when an entry of this term is committed: before that, a new leader's commit index may lag (Raft thesis, 6.4).
   */
  committedEntryInCurrentTerm(): boolean {
    return this.log.termOrZero(this.log.committed) === this.term;
  }
}
