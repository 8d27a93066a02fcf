/**
 * What one raft node knows, and what it wants done: `messages`, `messagesAfterAppend`, `readStates` and the log, where
 * RawNode collects it.
 *
 * Internal to this folder: the modules for elections, replication, membership and roles read and write it, hence the
 * public fields. Its inputs are in raft.ts.
 *
 * Invariants: term and vote never go back; at most one vote per term; `messagesAfterAppend` (answers that promise
 * something) leave only after everything unstable is durable (Raft thesis, 3.8).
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
  term: number;
  vote: bigint;
  state: StateType;
  lead: bigint;
  isLearner: boolean;
  /** DIVERGES (ADR 0061): its log may lack entries that it has acknowledged, so it neither votes nor campaigns. */
  abstains: boolean;
  /** Set while its log may lack entries that it has acknowledged. */
  doubt: Doubt | undefined;
  /** Target of the leadership transfer in progress (Raft thesis, 3.10), else NONE. */
  leadTransferee: bigint;
  /**
   * No configuration change may be proposed before this index is applied: at or above the last pending change, so that
   * only one is under way.
   */
  pendingConfIndex: number;
  /** Payload bytes of the uncommitted tail, as far as this leader proposed it. Never above the truth. */
  uncommittedSize: number;
  readOnly: ReadOnly;
  /** Reads that wait for the first commit of this leader's term. */
  pendingReadIndexMessages: Message[];
  /** Ticks since the last election timeout or, on followers, since the leader was heard. */
  electionElapsed: number;
  /** Ticks since the last heartbeats; leaders only. */
  heartbeatElapsed: number;
  /** In [electionTick, 2 * electionTick), redrawn with every change of role or term. */
  randomizedElectionTimeout: number;
  /** For others; may leave at once. */
  messages: Message[];
  /** For others or for this node; leave when all that is unstable now is durable. */
  messagesAfterAppend: Message[];
  readStates: ReadState[];

  constructor(resolved: ResolvedConfig) {
    this.id = resolved.id;
    this.config = resolved;
    this.logger = resolved.logger;
    this.log = new RaftLog(resolved.storage, resolved.logger, resolved.maxCommittedSizePerReady);
    this.tracker = new ProgressTracker(resolved.maxInflightMsgs, resolved.maxInflightBytes);
    this.term = 0;
    this.vote = NONE;
    this.state = StateType.StateFollower;
    this.lead = NONE;
    this.isLearner = false;
    this.abstains = false;
    this.doubt = undefined;
    this.leadTransferee = NONE;
    this.pendingConfIndex = 0;
    this.uncommittedSize = 0;
    this.readOnly = new ReadOnly(resolved.readOnlyOption);
    this.pendingReadIndexMessages = [];
    this.electionElapsed = 0;
    this.heartbeatElapsed = 0;
    this.randomizedElectionTimeout = 0;
    this.messages = [];
    this.messagesAfterAppend = [];
    this.readStates = [];
  }

  /** This node in log lines. */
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
      // A pre-vote is about a term that nobody is in yet, so the campaign names the term itself.
      if (message.term === 0) throw new AssertionError(`term should be set when sending ${messageTypeName(type)}`);
    } else {
      if (message.term !== 0)
        throw new AssertionError(`term should not be set when sending ${messageTypeName(type)} (was ${message.term})`);
      // Forwarded proposals and reads count as local to the leader and carry no term.
      if (type !== MessageType.MsgProp && type !== MessageType.MsgReadIndex) message.term = this.term;
    }
    // DIVERGES: etcd-io/raft lets vote requests leave before the term is durable when storage writes are asynchronous.
    // A candidate can then win and replicate, crash, come back in the term before, and win the same term a second time,
    // because its voters repeat their votes: two different entries get one (index, term).
    // test/raft/async-storage.test.ts shows it.
    const request = type === MessageType.MsgVote && this.config.asyncStorageWrites && !this.config.earlyVoteRequests;
    if (
      request ||
      type === MessageType.MsgAppResp ||
      type === MessageType.MsgVoteResp ||
      type === MessageType.MsgPreVoteResp
    ) {
      // Votes and acknowledgements promise what must survive a crash. Rejections wait as well: they are rare, and
      // whether they may leave early has not been verified.
      this.messagesAfterAppend.push(message);
      return;
    }
    if (message.to === this.id)
      throw new AssertionError(`message should not be self-addressed when sending ${messageTypeName(type)}`);
    this.messages.push(message);
  }

  /** True when this node may become leader: a voter that has no snapshot to apply first. */
  promotable(): boolean {
    const progress = this.tracker.get(this.id);
    if (progress === undefined || progress.isLearner || this.log.hasUnstableSnapshot()) return false;
    return this.mayElect(this.log.lastIndex(), this.log.lastTerm());
  }

  /** False if this node abstains, or its doubt rules out a candidate whose log ends there. */
  mayElect(index: number, term: number): boolean {
    return !this.abstains && (this.doubt?.allows({ index, term }) ?? true);
  }

  /**
   * Appends proposed entries, giving them term and index. A fresh entry (index 0) is taken over as it is; one that has
   * been in a log before (a proposal delivered twice within one process) is replaced by another object with the same
   * payload.
   */
  appendEntries(entries: readonly Entry[]): RaftError | undefined {
    const size = payloadsSize(entries);
    // An empty payload is never refused, and neither is anything while the tail is empty.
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

  /** Commits what a quorum has in this term; true when the commit index moved. Leaders only. */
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
