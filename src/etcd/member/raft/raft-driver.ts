/**
 * Drives one Raft node. It collects the proposals and messages of one turn, and then processes Raft's Ready: messages
 * go to the transport, new entries to the WAL, and committed entries to the apply loop (etcd
 * server/etcdserver/raft.go). Storage writes are asynchronous, so a leader replicates to its followers while its own
 * disk is still writing (Raft thesis, section 10.2.1).
 *
 * Invariants:
 * - A response that depends on a write (a vote, an append response) is sent only after that write is durable.
 * - Committed entries are applied once and in order. Only membership changes wait until they are durable locally. While
 *   other applied entries are not, {@link RaftDriver.gate} is closed.
 * - The leader of two voters neither applies nor announces the other voter's removal before the commit index is
 *   durable.
 * - Raft is never re-entered: work that follows from a callback is deferred with `schedule`.
 */
import { assert } from "../../../base/assert.ts";
import type { Clock } from "../../../base/io/clock.ts";
import type { RawNode } from "../../raft/raw-node.ts";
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
} from "../../raft/types.ts";
import { Backlog } from "./backlog.ts";
import { CommitBarrier } from "./commit-barrier.ts";
import { LogGate } from "./log-gate.ts";
import { type LogConsumer, LogWrites, type RaftLogWriter } from "./log-writes.ts";
import { type ProposalOwner, ProposalQueue } from "./proposal-queue.ts";
import { RaftOutbox } from "./raft-outbox.ts";
import { RECEIPT_STALL_MS, Receipts } from "./receipts.ts";
import { SplitVote } from "./split-vote.ts";

/**
 * Limits the applying done in one turn. Raft returns committed entries in batches of about a megabyte, each as soon as
 * the previous batch is applied, and a follower may be hundreds of batches behind.
 */
const APPLIED_BATCHES_PER_TURN = 4;

export interface RaftTransport {
  send(messages: readonly Message[]): void;
}

/** The consumer: the callbacks that receive Raft's output. */
export interface RaftConsumer extends LogConsumer, ProposalOwner {
  /** Called each time the driver runs, before it processes Raft's Ready. This is when to send ReadIndex requests. */
  turn(): void;
  /**
   * True while the known leader cannot be trusted: it may have been replaced, or was removed or killed. Proposals stay
   * queued during that time.
   */
  isInDoubt(): boolean;
  /** Applies committed entries in order. Calls `done`, synchronously or later, when all of them are applied. */
  applyEntries(entries: readonly Entry[], done: () => void): void;
  readState(context: Uint8Array, index: number): void;
  /** Called when the leader or this member's role has changed. `leader` is NONE if no leader is known. */
  softState(state: { leader: bigint; isLeader: boolean }): void;
  /** Called when the disk has failed or Raft has thrown. Nothing may be acknowledged after that. */
  fatal(error: unknown): void;
}

export class RaftDriver {
  /** Keeps the database on disk from running ahead of the WAL. */
  readonly gate: LogGate;
  readonly #id: bigint;
  readonly #node: RawNode;
  readonly #clock: Clock;
  readonly #writes: LogWrites;
  readonly #backlog: Backlog;
  readonly #transport: RaftTransport;
  readonly #consumer: RaftConsumer;
  readonly #proposals: ProposalQueue;
  readonly #outbox = new RaftOutbox();
  readonly #receipts = new Receipts();
  readonly #splitVote: SplitVote;
  readonly #barrier: CommitBarrier;
  #scheduled = false;
  /**
   * True while `#onTurn` runs. It checks Raft for a new Ready before it returns, so no further run needs scheduling.
   */
  #turning = false;
  #stopped = false;
  #leader: bigint = NONE;
  #lastTickMs: number;
  /** The newest MsgStorageAppendResp that was passed to Raft. */
  #lastStorageResponse: Message | undefined;
  /** The newest unfinished write that applied entries wait for, and those entries. */
  #appliedAhead: { readonly write: Promise<unknown>; readonly batches: (readonly Entry[])[] } | undefined;

  constructor(options: {
    id: bigint;
    node: RawNode;
    clock: Clock;
    log: RaftLogWriter & { sync(): Promise<void> };
    transport: RaftTransport;
    consumer: RaftConsumer;
    hardState: HardState;
    /** The limit on the bytes of entries that are not both applied and durable. Above it, no more are accepted. */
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
    this.gate = new LogGate(options.log, options.backlogBytes / 2);
    const hasWork = (): boolean => {
      const { applied, hardState } = this.#node.basicStatus();
      // Count a leader's uncommitted entries as work in progress too. They will commit without further proposals,
      // because the leader's term starts with an entry of its own.
      const last = this.#node.leader === this.#id ? this.#node.lastIndex : hardState.commit;
      return this.#writes.isWriting || applied < last;
    };
    this.#backlog = new Backlog(options.backlogBytes, hasWork, this.gate);
    this.#transport = options.transport;
    this.#consumer = options.consumer;
    this.#proposals = new ProposalQueue(options.node, options.consumer, options.backlogBytes / 2);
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
    this.#lastTickMs = options.clock.now();
  }

  get node(): RawNode {
    return this.#node;
  }

  /** The clock time of the latest tick. A leader that has not ticked for a long time must not trust its leadership. */
  get lastTickMs(): number {
    return this.#lastTickMs;
  }

  /** Returns how long the oldest unfinished WAL write has been waiting for the disk, in milliseconds. */
  writeStallMs(): number {
    return this.#writes.stallMs();
  }

  /** True while so many entries wait to be applied, or to become durable, that no more are accepted. */
  get isBacklogFull(): boolean {
    return this.#backlog.refuses();
  }

  /**
   * True while this member cannot follow the cluster's commits: its backlog is full, or a membership change waits for
   * its WAL.
   */
  get isHeldByDisk(): boolean {
    return this.isBacklogFull || this.#node.isApplyWaitingForStorage;
  }

  /**
   * Queues a proposal until the end of this turn. The proposal stays queued while the leader is unknown or may no
   * longer lead, during a leadership transfer, and while this leader has too many unapplied entries. `suffix` is the
   * low 48 bits of the request ID (`request-id.ts`), and is passed to the consumer if the proposal is dropped.
   */
  propose(data: Uint8Array, suffix: number, goesFirst = false): void {
    this.#proposals.add(data, suffix, goesFirst);
    this.schedule();
  }

  /** Like {@link propose}, for a membership change. */
  proposeConfChange(change: ConfChange, suffix: number): void {
    this.#proposals.addConfChange(change, suffix);
    this.schedule();
  }

  /**
   * Requests a read index. Call only from the consumer's `turn()` callback, since this schedules no run of the driver.
   */
  readIndex(context: Uint8Array): void {
    this.#node.readIndex(context);
  }

  /**
   * Handles a message from a peer. It is normal for Raft to ignore some messages, such as those from unknown members.
   */
  step(message: Message): void {
    if (this.#stopped) return;
    if (message.type === MessageType.MsgProp && (!this.#takesProposals || this.#proposals.mustWait(message))) {
      this.#proposals.hold(message, this.#clock.now());
      return;
    }
    if (message.type === MessageType.MsgApp && message.entries.length > 0 && this.isBacklogFull) return;
    // A peer's message can violate a Raft invariant, for example if this member has lost its log. The caller cannot
    // stop the member, so the error is handled here.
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
    // Without a leader, the election timer pauses while the WAL is writing. Otherwise, on a slow disk, every election
    // would time out before its votes are durable.
    if (this.#node.leader !== NONE || !this.#writes.isWriting) this.#node.tick();
    else this.#splitVote.waitedForDisk();
    this.#outbox.tick();
    this.#receipts.tick();
    this.#proposals.tick(this.#lastTickMs);
    this.schedule();
  }

  /**
   * An extra tick that advances the election timer (`election-ticks.ts`). Unlike `tick()`, it also counts while the WAL
   * is writing, which is common during startup.
   */
  fastForwardTick(): void {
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

  /** Reports to Raft that messages to member `id` do not arrive. */
  reportUnreachable(id: bigint): void {
    if (this.#stopped) return;
    this.#node.reportUnreachable(id);
    this.schedule();
  }

  /** Reports to Raft whether the snapshot for member `id` was delivered. */
  reportSnapshot(id: bigint, status: "finish" | "failure"): void {
    if (this.#stopped) return;
    this.#node.reportSnapshot(id, status);
    this.schedule();
  }

  /** Resumes replication after entries for a lagging follower have been read from the WAL. */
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

  /** Stops the driver after a fatal error in Raft or the WAL, and reports the error. */
  #fail(error: unknown): void {
    this.stop();
    this.#consumer.fatal(error);
  }

  /** Schedules the processing of Raft's Ready for the end of this turn. */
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
   * True if proposals may be passed to Raft now. Without a stable leader, Raft would drop them or a newer leader would
   * overwrite them. Raft's leader must also be the one last reported to the consumer, or `isInDoubt()` would judge the
   * wrong member. A leader with too many unapplied entries has no memory for more proposals.
   */
  get #takesProposals(): boolean {
    const { leader, isTransferring } = this.#node;
    if (leader === this.#id && this.isBacklogFull) return false;
    return leader !== NONE && leader === this.#leader && !isTransferring && !this.#consumer.isInDoubt();
  }

  /** Processes one Ready. Returns true if it had committed entries to apply. */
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
      if (message.type === MessageType.MsgHeartbeatResp) this.#addReceipt(message);
      if (message.to === LOCAL_APPEND_THREAD || message.to === LOCAL_APPLY_THREAD) work.push(message);
      else if (this.#barrier.isExempt(message)) this.#transport.send([{ ...message, commit: 0 }]);
      else this.#outbox.add(message);
    }
    // Send first, because the followers' writes need a network round trip, and applying takes time.
    this.#sendOutbox();
    for (const message of work) {
      if (message.to === LOCAL_APPEND_THREAD) this.#append(message);
      else if (this.#barrier.isClosed) this.#barrier.hold(message);
      else this.#apply(message);
    }
    return work.some(({ to }) => to === LOCAL_APPLY_THREAD);
  }

  /** Asks the leader for further entries while the WAL is stalled, as long as there is memory for them. */
  #addReceipt(response: Message): void {
    if (this.#writes.stallMs() < RECEIPT_STALL_MS || this.isBacklogFull || this.#node.pendingSnapshotIndex > 0) return;
    this.#receipts.addTo(response, this.#writes.heldResponses(), this.#node.basicStatus().hardState.commit);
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
    const { entries } = message;
    const write = this.#writes.writeOf(entries[entries.length - 1]!.index);
    if (write !== undefined) this.gate.closeUntil(write);
    this.#consumer.applyEntries(entries, () => {
      if (write === undefined) this.#backlog.applied(entries);
      else this.#releaseAfter(write, entries);
      this.#deliver(message.responses);
      // Queued proposals may have waited for this batch: for a membership change to be applied, or for fewer unapplied
      // entries.
      if (!this.#proposals.isEmpty) this.schedule();
    });
  }

  /** Subtracts applied entries from the backlog once `write` has made them durable. Until then they stay in memory. */
  #releaseAfter(write: Promise<unknown>, entries: readonly Entry[]): void {
    if (this.#appliedAhead?.write === write) {
      this.#appliedAhead.batches.push(entries);
      return;
    }
    const ahead = { write, batches: [entries] };
    this.#appliedAhead = ahead;
    const release = (): void => {
      if (this.#appliedAhead === ahead) this.#appliedAhead = undefined;
      for (const batch of ahead.batches) this.#backlog.applied(batch);
      if (!this.#proposals.isEmpty) this.schedule();
    };
    write.then(release, release);
  }

  /**
   * Delivers the responses that Raft attached to a finished append or apply. Those for this member are stepped at once,
   * and those for peers go to the outbox.
   */
  #deliver(responses: readonly Message[], isCommitOnly = false): void {
    if (this.#stopped) return;
    for (const response of responses) {
      if (response.to === this.#id) this.#stepOwn(response);
      else if (isCommitOnly) this.#outbox.addCommitResponse(response);
      else this.#outbox.add(response);
    }
    if (!this.#turning && (this.#outbox.isReady || this.#node.hasReady())) this.schedule();
  }

  /**
   * Passes a local response to Raft, dropping a repeated MsgStorageAppendResp. While one write is in progress, every
   * later write acknowledges the same entry again, and Raft would log each repetition: ten or more a second under load.
   * Raft would ignore the dropped responses anyway, because entries are never replaced within one term.
   */
  #stepOwn(response: Message): void {
    if (response.type === MessageType.MsgStorageAppendResp) {
      const last = this.#lastStorageResponse;
      const isRepeated =
        last !== undefined &&
        response.snapshot === undefined &&
        response.term === last.term &&
        response.logTerm === last.logTerm &&
        response.index <= last.index;
      if (isRepeated) return;
      this.#lastStorageResponse = response;
    }
    this.#node.step(response);
  }
}
