/**
 * Drives one raft node: gathers the proposals and messages of a turn, takes what raft is ready with, and hands it on:
 * messages to the transport, entries to the log on disk, committed entries to the applier (etcd
 * server/etcdserver/raft.go, with raft's asynchronous storage writes: followers are sent to while our own disk still
 * writes, thesis 10.2.1).
 *
 * Invariants:
 * - What raft lets us say only after a write (votes, append responses) leaves only after that write is durable.
 * - Committed entries are applied once, in order, and only those that are durable here (raft holds back the rest).
 * - The leader of two voters neither applies nor tells of the other one's removal before its commit index is durable.
 * - Nothing of raft is called from inside raft: callbacks are scheduled through `schedule`.
 */
import { assert } from "../../../base/assert.ts";
import type { RawNode } from "../../../core/raft/raw-node.ts";
import {
  type ConfChange,
  type ConfState,
  type Entry,
  type HardState,
  isEmptySnapshot,
  LOCAL_APPEND_THREAD,
  LOCAL_APPLY_THREAD,
  type Message,
  MessageType,
  NONE,
} from "../../../core/raft/types.ts";
import type { Clock } from "../../../io/clock.ts";
import { Backlog } from "./backlog.ts";
import { CommitBarrier } from "./commit-barrier.ts";
import { type LogConsumer, LogWrites, type RaftLogWriter } from "./log-writes.ts";
import { type ProposalOwner, ProposalQueue } from "./proposal-queue.ts";
import { RaftOutbox } from "./raft-outbox.ts";
import { SplitVote } from "./split-vote.ts";

/**
 * Raft hands out about a megabyte of committed entries, and the next as soon as these are applied. A follower may be
 * hundreds behind.
 */
const APPLIED_BATCHES_PER_TURN = 4;

export interface RaftTransport {
  send(messages: readonly Message[]): void;
}

/** What the owner does with raft's output. */
export interface RaftConsumer extends LogConsumer, ProposalOwner {
  /** A turn of the loop begins: the time to ask raft for read indexes. */
  turn(): void;
  /**
   * True while the leader that this member knows may have been followed by another, or was removed: proposals wait
   * until it knows.
   */
  isInDoubt(): boolean;
  /** Applies in order; calls `done`, in this or a later turn, when everything is applied. */
  applyEntries(entries: readonly Entry[], done: () => void): void;
  readState(context: Uint8Array, index: number): void;
  /** Leader, term or role changed. `leader` is NONE while there is none. */
  softState(state: { leader: bigint; isLeader: boolean }): void;
  /** The disk failed: nothing may be acknowledged any more. */
  fatal(error: unknown): void;
}

export class RaftDriver {
  readonly #id: bigint;
  readonly #node: RawNode;
  readonly #clock: Clock;
  readonly #writes: LogWrites;
  readonly #backlog: Backlog;
  readonly #transport: RaftTransport;
  readonly #consumer: RaftConsumer;
  readonly #proposals: ProposalQueue;
  readonly #outbox: RaftOutbox;
  readonly #splitVote: SplitVote;
  readonly #barrier: CommitBarrier;
  #scheduled: boolean;
  /** In `onTurn`, which looks at raft again before it ends. */
  #turning: boolean;
  #stopped: boolean;
  #leader: bigint;
  #lastTickMs: number;
  /** The newest answer of our own log that raft was told. */
  #logAnswer: Message | undefined;

  constructor(options: {
    id: bigint;
    node: RawNode;
    clock: Clock;
    log: RaftLogWriter & { sync(): Promise<void> };
    transport: RaftTransport;
    consumer: RaftConsumer;
    hardState: HardState;
    /** Bytes of entries that are not applied, beyond which a member takes no more. */
    backlogBytes: number;
  }) {
    this.#id = options.id;
    this.#node = options.node;
    this.#clock = options.clock;
    this.#writes = new LogWrites(options, {
      isAlone: () => this.#node.ownReadIndex() >= 0,
      deliver: (responses, isCommitOnly) => this.#deliver(responses, isCommitOnly),
      failed: (error) => this.#fail(error),
    });
    this.#backlog = new Backlog(options.backlogBytes, () => {
      const { applied, hardState } = this.#node.basicStatus();
      // A leader needs no further proposal to commit what it has: its term begins with an entry of its own.
      const last = this.#node.leader === this.#id ? this.#node.lastIndex : hardState.commit;
      return this.#writes.isWriting || applied < last;
    });
    this.#transport = options.transport;
    this.#consumer = options.consumer;
    this.#proposals = new ProposalQueue(options.node, options.consumer, options.backlogBytes / 2);
    this.#outbox = new RaftOutbox();
    this.#splitVote = new SplitVote(options.node);
    this.#barrier = new CommitBarrier(options, {
      sync: () => (this.#stopped ? Promise.resolve() : options.log.sync()),
      opened: (toApply) => {
        this.#sendOutbox();
        for (const message of toApply) if (!this.#stopped) this.#apply(message);
      },
      failed: (error) => {
        if (!this.#stopped) this.#fail(error);
      },
    });
    this.#scheduled = false;
    this.#turning = false;
    this.#stopped = false;
    this.#leader = NONE;
    this.#lastTickMs = options.clock.now();
    this.#logAnswer = undefined;
  }

  get node(): RawNode {
    return this.#node;
  }

  /** Clock time of the latest tick: a leader that has not ticked for long must not trust its leadership. */
  get lastTickMs(): number {
    return this.#lastTickMs;
  }

  /** For how long the disk has not ended a write that it was given, milliseconds. */
  writeStallMs(): number {
    return this.#writes.stallMs();
  }

  /** So much waits to be applied that no more is taken. */
  get isBacklogFull(): boolean {
    return this.#backlog.refuses();
  }

  /**
   * Queues a proposal for the end of this turn. It waits longer while there is no certain leader, while the leadership
   * is handed over, and while this leader's backlog is full. `suffix`: the low bits of the request's ID
   * (`request-id.ts`), by which the consumer is told if it is dropped.
   */
  propose(data: Uint8Array, suffix: number, goesFirst = false): void {
    this.#proposals.add(data, suffix, goesFirst);
    this.schedule();
  }

  /** As {@link propose}, for a change of the membership. */
  proposeConfChange(change: ConfChange, suffix: number): void {
    this.#proposals.addConfChange(change, suffix);
    this.schedule();
  }

  /** From the consumer's `turn` only: raft is looked at right after it. */
  readIndex(context: Uint8Array): void {
    this.#node.readIndex(context);
  }

  /** A message of a peer. Raft refuses some (from members it does not know, say); that is ordinary. */
  step(message: Message): void {
    if (this.#stopped) return;
    if (message.type === MessageType.MsgProp && (!this.#takesProposals || this.#proposals.mustWait(message))) {
      this.#proposals.hold(message, this.#clock.now());
      return;
    }
    if (message.type === MessageType.MsgApp && message.entries.length > 0 && this.isBacklogFull) return;
    // What a peer sends can break an invariant, when this member lost its log say. Whoever called cannot stop the
    // member.
    try {
      this.#node.step(message);
    } catch (error) {
      this.#fail(error);
      return;
    }
    this.#splitVote.stepped(message);
    this.schedule();
  }

  tick(): void {
    this.#lastTickMs = this.#clock.now();
    // The time for an election does not run while our own disk writes: on a slow one, each would be given up before its
    // votes are durable.
    if (this.#node.leader !== NONE || !this.#writes.isWriting) this.#node.tick();
    else this.#splitVote.waitedForDisk();
    this.#outbox.tick();
    this.#proposals.tick(this.#lastTickMs);
    this.schedule();
  }

  /**
   * A tick for which no time has passed (`election-ticks.ts`). It counts also while the log is written, as it often is
   * at a start.
   */
  skipTick(): void {
    this.#node.tick();
    this.schedule();
  }

  applyConfChange(change: ConfChange): ConfState {
    return this.#node.applyConfChange(change);
  }

  campaign(): void {
    this.#node.campaign();
    this.schedule();
  }

  transferLeader(target: bigint): void {
    this.#node.transferLeader(target);
    this.schedule();
  }

  /** Messages to this member do not arrive. */
  reportUnreachable(id: bigint): void {
    if (this.#stopped) return;
    this.#node.reportUnreachable(id);
    this.schedule();
  }

  /** What became of the snapshot that this member was sent. */
  reportSnapshot(id: bigint, status: "finish" | "failure"): void {
    if (this.#stopped) return;
    this.#node.reportSnapshot(id, status);
    this.schedule();
  }

  /** Entries for a lagging follower have been read from the WAL. */
  resumeReplication(): void {
    if (this.#stopped) return;
    this.#node.resumeReplication();
    this.schedule();
  }

  stop(): void {
    this.#stopped = true;
    this.#writes.stop();
    this.#proposals.clear();
  }

  /** Raft or the log is broken: nothing more is done with them. */
  #fail(error: unknown): void {
    this.stop();
    this.#consumer.fatal(error);
  }

  /** Looks at raft at the end of this turn. */
  schedule(): void {
    if (this.#scheduled || this.#stopped) return;
    this.#scheduled = true;
    this.#clock.nextTurn(this.#onTurn);
  }

  readonly #onTurn = (): void => {
    this.#scheduled = false;
    if (this.#stopped) return;
    this.#turning = true;
    this.#consumer.turn();
    if (!this.#proposals.isEmpty && this.#takesProposals) this.#proposals.submit(this.#clock.now());
    let batchesLeft = APPLIED_BATCHES_PER_TURN;
    while (batchesLeft > 0 && !this.#stopped && this.#node.hasReady()) if (this.#processReady()) batchesLeft--;
    if (batchesLeft === 0) this.schedule();
    this.#turning = false;
    this.#sendOutbox();
  };

  /**
   * Raft drops proposals otherwise, or loses them to a newer leader. Raft may have lost its leader in this turn, or
   * found one of which the consumer has yet to hear: it cannot know then whether that one is still there. A leader with
   * too much to apply has no memory for them.
   */
  get #takesProposals(): boolean {
    const { leader, isTransferring } = this.#node;
    if (leader === this.#id && this.isBacklogFull) return false;
    return leader !== NONE && leader === this.#leader && !isTransferring && !this.#consumer.isInDoubt();
  }

  /** True when it had entries to apply. */
  #processReady(): boolean {
    const ready = this.#node.ready();
    const wasLeader = this.#leader === this.#id;
    if (ready.softState !== undefined) {
      this.#leader = ready.softState.lead;
      this.#consumer.softState({ leader: ready.softState.lead, isLeader: ready.softState.lead === this.#id });
      if (this.#leader !== NONE) {
        this.#splitVote.leaderKnown();
        if (!this.#proposals.isEmpty) this.schedule();
      }
    }
    for (const { requestCtx, index } of ready.readStates) this.#consumer.readState(requestCtx, index);
    if (ready.hardState !== undefined) this.#barrier.hardStateChanged(wasLeader && this.#leader !== this.#id);
    const work: Message[] = [];
    for (const message of ready.messages) {
      if (message.to === LOCAL_APPEND_THREAD || message.to === LOCAL_APPLY_THREAD) work.push(message);
      else if (this.#barrier.letsPass(message)) this.#transport.send([{ ...message, commit: 0 }]);
      else this.#outbox.add(message);
    }
    // First, as the others' disks are further away than ours, and applying takes its time.
    this.#sendOutbox();
    for (const message of work) {
      if (message.to === LOCAL_APPEND_THREAD) this.#append(message);
      else if (this.#barrier.isClosed) this.#barrier.hold(message);
      else this.#apply(message);
    }
    return work.some(({ to }) => to === LOCAL_APPLY_THREAD);
  }

  #sendOutbox(): void {
    if (this.#barrier.isClosed) return;
    const messages = this.#outbox.take();
    if (messages.length > 0 && !this.#stopped) this.#transport.send(messages);
  }

  #append(message: Message): void {
    if (!isEmptySnapshot(message.snapshot)) this.#backlog.replaced();
    this.#backlog.taken(message.entries);
    this.#writes.append(message);
  }

  #apply(message: Message): void {
    assert(message.entries.length > 0, "apply request without entries");
    this.#consumer.applyEntries(message.entries, () => {
      this.#backlog.applied(message.entries);
      this.#deliver(message.responses);
      // A change of the membership may have waited for this, or proposals for a shorter backlog.
      if (!this.#proposals.isEmpty) this.schedule();
    });
  }

  /** What raft wanted said once the work was done: to itself at once, to others through the transport. */
  #deliver(responses: readonly Message[], isCommitOnly = false): void {
    if (this.#stopped) return;
    for (const response of responses) {
      if (response.to === this.#id) this.#stepOwn(response);
      else if (isCommitOnly) this.#outbox.addCommitAnswer(response);
      else this.#outbox.add(response);
    }
    if (!this.#turning && (this.#outbox.isReady || this.#node.hasReady())) this.schedule();
  }

  /**
   * Raft hears once of each entry that is durable. While a write goes on, everything behind it vouches for the same
   * entry again, and raft would log each repetition, ten and more a second under load. What is dropped here raft would
   * pass over: within one term, entries of one term are not replaced.
   */
  #stepOwn(response: Message): void {
    if (response.type === MessageType.MsgStorageAppendResp) {
      const last = this.#logAnswer;
      const isRepeated =
        last !== undefined &&
        response.snapshot === undefined &&
        response.term === last.term &&
        response.logTerm === last.logTerm &&
        response.index <= last.index;
      if (isRepeated) return;
      this.#logAnswer = response;
    }
    this.#node.step(response);
  }
}
