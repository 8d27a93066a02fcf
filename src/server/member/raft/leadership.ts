/**
 * Who leads, as this member knows it, and how far a leader may trust that: one whose process stood still (SIGSTOP, a
 * paused VM) may have been followed by another without having heard of it (etcd server/etcdserver/v3_server.go:
 * isActive, ensureLeadership).
 */

import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import type { SlowCause } from "../../../core/latency/recent-waits.ts";
import { quorumOf } from "../../../core/membership/reconfig-check.ts";
import { describeLeaderChange } from "../../../core/raft/describe.ts";
import { NONE } from "../../../core/raft/types.ts";
import type { LogFields } from "../../../io/logger.ts";
import type { MemberHost } from "../member-host.ts";
import type { RaftDriver } from "./raft-driver.ts";

export type LeadershipHost = Pick<
  MemberHost,
  | "clock"
  | "config"
  | "isLeader"
  | "linearizableRead"
  | "logger"
  | "memberId"
  | "metrics"
  | "node"
  | "onLeaderChange"
  | "peers"
  | "reads"
  | "slowness"
  | "state"
>;

export class Leadership {
  readonly #member: LeadershipHost;
  readonly #driver: RaftDriver;
  #leader: bigint;
  /** When this member last became leader. */
  #sinceMs: number;
  /**
   * When this member ticked: as many times as raft lets a leader go on for without a majority. The first one may be
   * when a majority had last confirmed it instead.
   */
  #ticksMs: number[];
  /** It stood still for an election, and the others are being asked. */
  #asking: boolean;
  /** When they had last answered. */
  #answeredMs: number;

  constructor(member: LeadershipHost, driver: RaftDriver) {
    this.#member = member;
    this.#driver = driver;
    this.#leader = NONE;
    this.#sinceMs = Number.NEGATIVE_INFINITY;
    this.#ticksMs = [Number.NEGATIVE_INFINITY];
    this.#asking = false;
    this.#answeredMs = Number.NEGATIVE_INFINITY;
  }

  /** NONE while there is none. */
  get leader(): bigint {
    return this.#leader;
  }

  /** Raft says who leads. */
  changed({ leader, isLeader }: { leader: bigint; isLeader: boolean }): void {
    const { metrics, state, clock, reads, onLeaderChange } = this.#member;
    const isOther = leader !== this.#leader;
    if (isOther) this.#tellLeader(leader);
    this.#leader = leader;
    metrics.hasLeader = leader !== NONE;
    metrics.isLeader = isLeader;
    if (!isLeader) state.lessor.demote();
    if (!isOther) return;
    if (leader !== NONE) {
      metrics.leaderChangesSeen++;
      if (isLeader) {
        this.#sinceMs = clock.now();
        this.#ticksMs = [this.#sinceMs];
      }
      reads.leaderChanged();
    }
    for (const listener of onLeaderChange) listener();
  }

  /** The line that says who leads: what operators search logs for. */
  #tellLeader(leader: bigint): void {
    const { logger, node, memberId } = this.#member;
    const text = describeLeaderChange(memberId, this.#leader, leader, node.basicStatus().hardState.term);
    if (text !== undefined) logger.with({ logger: "raft" }).info(text);
  }

  /** To be called before each tick of raft. Returns false when this one comes after a pause of the whole process. */
  tick(): boolean {
    const { clock, config } = this.#member;
    const isInTime = clock.now() - this.#driver.lastTickMs < 3 * config.heartbeatIntervalMs;
    // A transfer gives a leader more time.
    if (this.#driver.node.isTransferring) this.#ticksMs = [Number.NEGATIVE_INFINITY];
    else if (this.#ticksMs.push(clock.now()) > 2 * config.electionTicks) this.#ticksMs.shift();
    this.#askAfterStandstill();
    if (this.#member.isLeader && this.#member.state.cluster.members().length > 1) this.#checkHeartbeatInTime();
    return isInTime;
  }

  /**
   * The leader has ticked in time for as long as it may go on without a majority: nobody else leads for longer than a
   * new leader adds to all leases. DIVERGES: else the others are to confirm the leadership; etcd trusts the first tick
   * (ADR 0031).
   */
  get hasTickedInTime(): boolean {
    const { clock, config } = this.#member;
    return clock.now() - this.#ticksMs[0]! < (this.#ticksMs.length + 2) * config.heartbeatIntervalMs;
  }

  /**
   * A leader that stood still for as long as an election takes may have a successor, which would replace what it
   * proposes: nobody would answer those calls. True until the others have said who leads. Likewise a leader that was
   * removed or killed takes nothing any more: true until there is another one. DIVERGES: etcd proposes at once (ADR
   * 0033).
   */
  get isInDoubt(): boolean {
    const { isLeader, state, peers } = this.#member;
    if (!isLeader) return state.cluster.isRemoved(this.#leader) || peers.isCutOff(this.#leader);
    this.#askAfterStandstill();
    return this.#asking;
  }

  #askAfterStandstill(): void {
    const { clock, config, isLeader } = this.#member;
    if (this.#asking || !isLeader) return;
    // The others heard of it up to a heartbeat before its last tick.
    const knownMs = Math.max(this.#driver.lastTickMs, this.#answeredMs);
    if (clock.now() - knownMs < (config.electionTicks - 1) * config.heartbeatIntervalMs) return;
    this.#asking = true;
    const answered = (): void => {
      this.#asking = false;
      this.#answeredMs = clock.now();
      this.#driver.schedule();
    };
    this.#member.linearizableRead().then(answered, answered);
  }

  /** Does this member lead? One that may have been stalled asks the others first. */
  async confirm(): Promise<boolean> {
    const member = this.#member;
    if (this.hasTickedInTime) return member.isLeader;
    // Raft may know of a successor before this member has been told.
    if (member.node.leader !== member.memberId) return false;
    const askedMs = member.clock.now();
    try {
      await member.linearizableRead();
    } catch (error) {
      member.logger.warn("Failed to check current member's leadership", { error: String(error) });
      return false;
    }
    this.#ticksMs = [askedMs];
    return member.isLeader;
  }

  /** Why a request that began at `startMs` was not committed in time (etcd parseProposeCtxErr). */
  timeoutError(startMs: number): EtcdError {
    const { config, isLeader } = this.#member;
    const electionMs = config.electionTicks * config.heartbeatIntervalMs;
    if (startMs > this.#sinceMs - 2 * electionMs && startMs < this.#sinceMs) return etcdError("TimeoutDueToLeaderFail");
    if (this.#leader === NONE) return etcdError("Timeout");
    const wasConnected = isLeader ? this.#hadQuorum(startMs) : this.#wasConnected(this.#leader, startMs);
    return etcdError(wasConnected ? "Timeout" : "TimeoutDueToConnectionLost");
  }

  #hadQuorum(atMs: number): boolean {
    const { memberId, state } = this.#member;
    const voters = state.cluster.votingMembers();
    const connected = voters.filter(({ id }) => id === memberId || this.#wasConnected(id, atMs)).length;
    return connected >= quorumOf(voters.length);
  }

  #wasConnected(id: bigint, atMs: number): boolean {
    const sinceMs = this.#member.peers.activeSinceMs(id);
    return sinceMs !== undefined && sinceMs < atMs;
  }

  /**
   * A leader that comes late with its heartbeats risks an election; it says so (etcd server/etcdserver/raft.go,
   * processMessages).
   */
  #checkHeartbeatInTime(): void {
    const { clock, config, slowness, metrics } = this.#member;
    const { heartbeatIntervalMs } = config;
    const exceededMs = clock.now() - this.#driver.lastTickMs - 2 * heartbeatIntervalMs;
    if (exceededMs <= 0) return;
    metrics.heartbeatSendFailures++;
    const fields = (): LogFields => ({
      "heartbeat-interval": goDurationTextMs(heartbeatIntervalMs),
      "expected-duration": goDurationTextMs(2 * heartbeatIntervalMs),
      "exceeded-duration": goDurationTextMs(exceededMs),
    });
    slowness.warn(lateHeartbeatText, { tookMs: exceededMs + heartbeatIntervalMs, needsPeers: false, fields });
  }
}

function lateHeartbeatText(cause: SlowCause): string {
  const text = "leader failed to send out heartbeat on time; took too long, leader is overloaded";
  if (cause === "cpu") return `${text} and has waited for a core`;
  return cause === "disk" ? `${text} likely from slow disk` : text;
}
