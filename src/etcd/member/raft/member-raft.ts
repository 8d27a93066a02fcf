/**
 * The Raft side of a member: the driver, the log, leadership tracking, proposals and linearizable reads. Committed
 * entries and snapshots are passed to {@link RaftDecisions}.
 */

import { idHex } from "../../../base/bytes.ts";
import { etcdError } from "../../../base/errors/etcd-error.ts";
import type { Timer } from "../../../base/io/clock.ts";
import type { Logger } from "../../../base/io/logger.ts";
import { LostEntriesError } from "../../raft/lost-entries-error.ts";
import { type Entry, type Message, MessageType, NONE, type Snapshot, snapshotTerm } from "../../raft/types.ts";
import { RESTORE_TERM } from "../../state/apply/log-outline.ts";
import { requestTimeoutMs } from "../config/member-config.ts";
import type { MemberHost } from "../member-host.ts";
import type { MemberParts } from "../member-parts.ts";
import { SnapshotFiles } from "../snapshot/snapshot-files.ts";
import { holdingTimeoutNow } from "./early-timeout-now.ts";
import { type ElectionTickAdvance, type ElectionTicksHost, electionTicksOf } from "./election-ticks.ts";
import { FastElection } from "./fast-election.ts";
import { Leadership, type LeadershipHost } from "./leadership.ts";
import { LinearizableReads } from "./linearizable-reads.ts";
import { LostProposals } from "./lost-proposals.ts";
import { MemberLog } from "./member-log.ts";
import { PendingRequests } from "./pending-requests.ts";
import { Proposer } from "./proposer.ts";
import { RaftDriver } from "./raft-driver.ts";
import { createRaftNode } from "./raft-node.ts";
import { RequestIdGenerator } from "./request-id.ts";
import { WalCatchUp } from "./wal-catch-up.ts";

type RaftHost = ElectionTicksHost &
  LeadershipHost &
  Pick<
    MemberHost,
    | "damage"
    | "appliedIndex"
    | "clock"
    | "config"
    | "fail"
    | "features"
    | "metrics"
    | "misplacement"
    | "node"
    | "peers"
    | "state"
  >;

export interface RaftDecisions {
  /** Applies committed entries in order, and calls `done` when all of them are applied. */
  applyEntries(entries: readonly Entry[], done: () => void): void;
  /** Replaces the member's state with the database that came with the snapshot, and then calls `done`. */
  applySnapshot(snapshot: Snapshot, done: () => void): void;
  /** Sends a MsgSnap together with the database. Resolves to true if the follower has received it. */
  sendSnapshot(message: Message): Promise<boolean>;
}

export class MemberRaft {
  readonly ids: RequestIdGenerator;
  /** Stores snapshots, and the databases that are received from the leader. */
  readonly snapshotFiles: SnapshotFiles;
  readonly log: MemberLog;
  readonly driver: RaftDriver;
  readonly leadership: Leadership;
  readonly reads: LinearizableReads;
  readonly pending: PendingRequests;
  readonly proposer: Proposer;
  readonly fastElection: FastElection;
  readonly #member: RaftHost;
  readonly #lostProposals: LostProposals;
  readonly #catchUp: WalCatchUp;
  readonly #decisions: RaftDecisions;
  readonly #soleVoter: SoleVoter;
  readonly #electionTicks: ElectionTickAdvance;
  readonly #step: (message: Message) => void;
  readonly #snapshotRetries = new SnapshotRetries();
  #unknownCandidate: bigint | undefined = undefined;
  #heartbeat: Timer | undefined;

  constructor(member: RaftHost, parts: MemberParts, decisions: RaftDecisions) {
    const { clock, config, logger, metrics, raft } = parts;
    const { memberId, hardState, wal, storage } = raft;
    const timeoutMs = requestTimeoutMs(config);
    const appliedIndex = (): number => member.appliedIndex;
    this.#member = member;
    this.#decisions = decisions;
    this.ids = new RequestIdGenerator(memberId, clock.wallNow());
    this.#catchUp = new WalCatchUp(member, parts, () => this.driver.resumeReplication());
    this.snapshotFiles = new SnapshotFiles({
      ...parts,
      wal,
      segmentsToKeep: () => this.#catchUp.segmentsToKeep(),
      commitIndex: () => this.driver.node.basicStatus().hardState.commit,
    });
    this.log = new MemberLog({ wal, storage, snapshots: this.snapshotFiles, committedIndex: hardState.commit });
    this.driver = new RaftDriver({
      id: memberId,
      node: createRaftNode(raft, parts, this.#catchUp.entries),
      clock,
      hardState,
      backlogBytes: config.catchupBytes,
      log: this.log,
      transport: { send: (messages) => this.#send(messages) },
      consumer: {
        turn: () => this.reads.sendRequest(clock.now()),
        isInDoubt: () => this.leadership.isInDoubt,
        cancelIfUnwanted: (suffix) => this.proposer.cancelIfUnwanted(suffix),
        dropped: (suffix) => this.proposer.dropped(suffix),
        submitted: (suffix, data, term) => this.pending.submitted(suffix, data, term),
        applyEntries: (entries, done) => this.#applyEntries(entries, done),
        applySnapshot: (snapshot, done) => this.#applySnapshot(snapshot, done),
        readState: (context, index) => this.reads.confirmed(context, index),
        softState: (state) => this.leadership.changed(state),
        appended: (entries, snapshot, state) => this.log.appended(entries, snapshot, state),
        fatal: (error) => member.fail(error),
      },
    });
    const { driver, ids } = this;
    this.leadership = new Leadership(member, driver);
    this.reads = new LinearizableReads({ driver, logger, appliedIndex, timeoutMs, ids });
    this.pending = new PendingRequests(timeoutMs, metrics.requestSeconds);
    this.proposer = new Proposer({
      driver,
      pending: this.pending,
      ids,
      clock,
      requestBytesMax: config.maxRequestBytes,
      windowLimits: config,
      priorityRequests: config.features.PriorityRequest,
      applyLag: () => this.log.committedIndex - appliedIndex(),
      refusal: (field) => member.features.refuseProposal(field) ?? member.misplacement,
    });
    this.#lostProposals = new LostProposals({ clock, driver, pending: this.pending, proposer: this.proposer });
    this.fastElection = new FastElection(member, driver);
    this.#soleVoter = new SoleVoter({ memberId, driver, logger });
    this.#electionTicks = electionTicksOf(member, driver);
    this.#step = holdingTimeoutNow(driver, clock, config.electionTicks * config.heartbeatIntervalMs);
  }

  start(): void {
    const { clock, config } = this.#member;
    this.#heartbeat = clock.setRepeating(config.heartbeatIntervalMs, () => this.#tick());
    this.#electionTicks.start();
    this.driver.schedule();
    this.#soleVoter.campaignIfAlone();
  }

  /** Stops Raft. Pending proposals and reads keep waiting until {@link refuseRequests} is called. */
  stop(): void {
    this.#heartbeat?.cancel();
    this.#electionTicks.stop();
    this.fastElection.stop();
    this.driver.stop();
  }

  /** Closes the log. Call after {@link stop}, once no more entries are being applied. */
  async close(): Promise<void> {
    await this.#catchUp.entries.close();
    await this.log.close();
  }

  /** Handles a Raft message from a peer. */
  step(message: Message): void {
    if (this.driver.node.voterCount === 1 && this.#showsLargerCluster(message)) {
      const reason = `this member leads a cluster of one, but member ${idHex(message.from)} is part of a larger one with the same ID`;
      this.#member.fail(new LostEntriesError(`${reason}: this member has lost its data, or is an old copy`));
      return;
    }
    if (!this.fastElection.admits(message)) return;
    this.#member.metrics.catchUp.received(message);
    this.#step(message);
    if (message.from === this.driver.node.leader) this.#catchUp.needed.received(message);
  }

  /** Reports that messages to a peer were lost, or that its port refuses connections. */
  reportUnreachable(id: bigint): void {
    this.driver.reportUnreachable(id);
    if (id === this.driver.node.leader) this.fastElection.check();
  }

  /**
   * The only voter takes part in every change of the membership. So voters that it has never heard of prove that it has
   * forgotten how its cluster grew. One candidate alone is not enough: it may be left over from before a restore.
   *
   * DIVERGES (ADR 0056): etcd follows their leader, and applies its entries on top of what it has written alone.
   */
  #showsLargerCluster({ type, from, term }: Message): boolean {
    const { node } = this.driver;
    const { cluster } = this.#member.state;
    if (node.leader !== node.id || cluster.member(from) !== undefined || cluster.isRemoved(from)) return false;
    // No leader has the term of a cluster's first entries.
    if (type === MessageType.MsgApp || type === MessageType.MsgHeartbeat) return term > RESTORE_TERM;
    if (type !== MessageType.MsgPreVote && type !== MessageType.MsgVote) return false;
    this.#unknownCandidate ??= from;
    return this.#unknownCandidate !== from;
  }

  /** Fails all pending and future proposals and reads with "server stopped", since Raft will confirm none of them. */
  refuseRequests(): void {
    this.reads.stop();
    this.pending.close(etcdError("Stopped"));
  }

  /** Runs once per heartbeat interval. Ticks Raft, and checks the timeouts of proposals, reads and snapshot retries. */
  #tick(): void {
    this.leadership.tick();
    this.#catchUp.tick();
    this.driver.tick();
    this.fastElection.check();
    this.proposer.tick((startMs) => this.leadership.timeoutError(startMs));
    const nowMs = this.#member.clock.now();
    this.reads.tick(nowMs);
    for (const to of this.#snapshotRetries.takeDue(nowMs)) this.driver.reportSnapshot(to, "failure");
  }

  #applyEntries(entries: readonly Entry[], done: () => void): void {
    this.log.committed(entries.at(-1)!.index);
    this.#decisions.applyEntries(entries, () => {
      done();
      this.#lostProposals.applied(entries.at(-1)!.term);
      this.proposer.applied();
      this.#soleVoter.campaignIfAlone();
    });
  }

  #applySnapshot(snapshot: Snapshot, done: () => void): void {
    this.#lostProposals.snapshotReceived();
    this.#decisions.applySnapshot(snapshot, () => {
      done();
      this.#lostProposals.applied(snapshotTerm(snapshot));
    });
  }

  /**
   * Sends Raft's messages, except those to removed members. A MsgSnap is sent separately, together with the database.
   */
  #send(messages: readonly Message[]): void {
    const { peers, state } = this.#member;
    const out: Message[] = [];
    for (const message of messages) {
      if (state.cluster.isRemoved(message.to)) continue;
      this.#catchUp.needed.sending(message);
      this.fastElection.sending(message);
      if (message.type === MessageType.MsgSnap) void this.#sendSnapshot(message);
      else out.push(message);
    }
    if (out.length > 0) peers.send(out);
  }

  async #sendSnapshot(message: Message): Promise<void> {
    const { to } = message;
    this.#snapshotRetries.started(to);
    if (await this.#decisions.sendSnapshot(message)) {
      this.#snapshotRetries.delivered(to);
      this.driver.reportSnapshot(to, "finish");
    } else {
      this.#catchUp.needed.snapshotFailed(to);
      this.#snapshotRetries.failed(to, this.#member.clock.now());
    }
  }
}

/**
 * Makes the only voter of a cluster campaign as soon as Raft allows it. etcd fast-forwards its ticks instead, and still
 * waits for a random part of an election timeout (ADR 0003).
 */
class SoleVoter {
  readonly #memberId: bigint;
  readonly #driver: RaftDriver;
  readonly #logger: Logger;
  #campaigned = false;

  constructor(options: { memberId: bigint; driver: RaftDriver; logger: Logger }) {
    this.#memberId = options.memberId;
    this.#driver = options.driver;
    this.#logger = options.logger;
  }

  /** Call when the member starts, and whenever entries were applied. Campaigns at most once. */
  campaignIfAlone(): void {
    const { node } = this.#driver;
    if (this.#campaigned || node.leader !== NONE) return;
    const { config, applied, hardState } = node.status();
    // Raft refuses to campaign while a membership change is unapplied, as the first entries of a new cluster are.
    if (applied < hardState.commit) return;
    const { voters, votersOutgoing } = config.confState();
    if (voters.length !== 1 || voters[0] !== this.#memberId || votersOutgoing.length > 0) return;
    this.#campaigned = true;
    this.#logger.info("started as single-node; fast-forwarding election ticks", {
      "local-member-id": idHex(this.#memberId),
    });
    this.#driver.campaign();
  }
}

const PAUSE_MS_MIN = 500;
const PAUSE_MS_MAX = 8000;

/**
 * Backs off after failed snapshot transfers. Raft sends the next snapshot as soon as it learns of a failure, so this
 * class delays the failure report.
 *
 * DIVERGES: etcd reports the failure at once. A follower without space for the database would be sent it ten times a
 * second, and its disk would always be full.
 */
export class SnapshotRetries {
  /** For each follower whose last snapshot failed: the pause after its next failure. */
  readonly #pausesMs = new Map<bigint, number>();
  /** By follower: the clock time at which to report the failure to Raft. */
  readonly #dueMs = new Map<bigint, number>();

  /**
   * Cancels a pending failure report, because Raft is already sending another snapshot (in a later term, for example).
   */
  started(to: bigint): void {
    this.#dueMs.delete(to);
  }

  delivered(to: bigint): void {
    this.#pausesMs.delete(to);
  }

  /**
   * Schedules the report of a failure. The first failure is reported at once, and the pause doubles with each further
   * one.
   */
  failed(to: bigint, nowMs: number): void {
    const pauseMs = this.#pausesMs.get(to) ?? 0;
    this.#dueMs.set(to, nowMs + pauseMs);
    this.#pausesMs.set(to, Math.min(PAUSE_MS_MAX, Math.max(PAUSE_MS_MIN, 2 * pauseMs)));
  }

  /** Removes and returns the followers whose failures must now be reported to Raft. */
  takeDue(nowMs: number): bigint[] {
    const due: bigint[] = [];
    for (const [to, dueMs] of this.#dueMs) if (dueMs <= nowMs && this.#dueMs.delete(to)) due.push(to);
    return due;
  }
}
