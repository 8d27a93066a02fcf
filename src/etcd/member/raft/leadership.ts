/**
 * Tracks the current leader as this member knows it, and decides whether a leader can trust its own leadership. A
 * leader whose process was paused (SIGSTOP, a paused VM) may have been replaced without knowing it (etcd
 * server/etcdserver/v3_server.go: isActive, ensureLeadership).
 */

import { type EtcdError, etcdError } from "../../../base/errors/etcd-error.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { goDurationTextMs } from "../../../base/go/go-duration.ts";
import type { LogFields } from "../../../base/io/logger.ts";
import { describeLeaderChange } from "../../raft/describe.ts";
import { NONE } from "../../raft/types.ts";
import { quorumOf } from "../../state/membership/reconfig-check.ts";
import type { MemberHost } from "../member-host.ts";
import type { RaftDriver } from "./raft-driver.ts";

export type LeadershipHost = Pick<
  MemberHost,
  | "clock"
  | "config"
  | "features"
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
  #leader: bigint = NONE;
  /** When this member last became leader. */
  #sinceMs = Number.NEGATIVE_INFINITY;
  /**
   * The times of the recent ticks, oldest first. Covers two election timeouts, which is how long Raft lets a leader
   * continue without a quorum. The first element may instead be the time at which a quorum last confirmed the
   * leadership.
   */
  #ticksMs: number[] = [Number.NEGATIVE_INFINITY];
  /** The ticks since this member last postponed Raft's quorum check. */
  #ticksSincePostponed = Number.POSITIVE_INFINITY;
  /**
   * True while this leader waits for a quorum to confirm its leadership, after its process was paused for an election
   * timeout.
   */
  #isConfirming = false;
  /** When the last leadership check after a pause finished. */
  #confirmedMs = Number.NEGATIVE_INFINITY;

  constructor(member: LeadershipHost, driver: RaftDriver) {
    this.#member = member;
    this.#driver = driver;
  }

  /** The ID of the leader, or NONE if no leader is known. */
  get leader(): bigint {
    return this.#leader;
  }

  /** Called when Raft's soft state (the leader, or this member's role) has changed. */
  changed({ leader, isLeader }: { leader: bigint; isLeader: boolean }): void {
    const { metrics, state, clock, reads, onLeaderChange } = this.#member;
    const isNewLeader = leader !== this.#leader;
    if (isNewLeader) this.#logLeaderChange(leader);
    this.#leader = leader;
    metrics.hasLeader = leader !== NONE;
    metrics.isLeader = isLeader;
    if (!isLeader) state.lessor.demote();
    if (!isNewLeader) return;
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

  /** Logs the leader change. Operators search logs for this line. */
  #logLeaderChange(leader: bigint): void {
    const { logger, node, memberId } = this.#member;
    const text = describeLeaderChange(memberId, this.#leader, leader, node.basicStatus().hardState.term);
    if (text !== undefined) logger.with({ logger: "raft" }).info(text);
  }

  /** Call before each Raft tick. */
  tick(): void {
    const { clock, config, features } = this.#member;
    const { node } = this.#driver;
    const isPostponed = node.isLosingQuorum && features.health.mayWaitForQuorum(this.#ticksSincePostponed);
    if (isPostponed) node.postponeQuorumCheck();
    this.#ticksSincePostponed = isPostponed ? 0 : this.#ticksSincePostponed + 1;
    // Both reset Raft's election timer, so earlier ticks no longer prove anything.
    if (isPostponed || node.isTransferring) this.#ticksMs = [Number.NEGATIVE_INFINITY];
    else if (this.#ticksMs.push(clock.now()) > 2 * config.electionTicks) this.#ticksMs.shift();
    this.#confirmAfterPause();
    if (this.#member.isLeader && this.#member.state.cluster.members().length > 1) this.#checkHeartbeatInTime();
  }

  /**
   * True if this leader has ticked on time for two election timeouts, which is how long Raft lets it continue without a
   * quorum. Another member can then have led only briefly: for less than the time by which a new leader extends all
   * leases.
   * DIVERGES: if this is false, a quorum must confirm the leadership. etcd trusts the first tick after a pause (ADR
   * 0031).
   */
  get hasTickedInTime(): boolean {
    const { clock, config } = this.#member;
    return clock.now() - this.#ticksMs[0]! < (this.#ticksMs.length + 2) * config.heartbeatIntervalMs;
  }

  /**
   * True while proposals should wait, because they would be lost and their callers would get no response:
   * - This leader was paused for an election timeout, and may have a successor that would overwrite its entries.
   *   Proposals wait until a quorum has confirmed who leads.
   * - This follower's leader was removed or killed. Proposals wait until there is a new leader.
   *
   * DIVERGES: etcd proposes at once (ADR 0033).
   */
  get isInDoubt(): boolean {
    const { isLeader, state, peers } = this.#member;
    if (!isLeader) return state.cluster.isRemoved(this.#leader) || peers.isCutOff(this.#leader);
    this.#confirmAfterPause();
    return this.#isConfirming;
  }

  #confirmAfterPause(): void {
    const { clock, config, isLeader } = this.#member;
    if (this.#isConfirming || !isLeader) return;
    // The followers' last heartbeat may be one interval older than the leader's last tick. So a pause counts once it is
    // one tick short of an election timeout.
    const knownMs = Math.max(this.#driver.lastTickMs, this.#confirmedMs);
    if (clock.now() - knownMs < (config.electionTicks - 1) * config.heartbeatIntervalMs) return;
    this.#isConfirming = true;
    const onConfirmed = (): void => {
      this.#isConfirming = false;
      this.#confirmedMs = clock.now();
      this.#driver.schedule();
    };
    this.#member.linearizableRead().then(onConfirmed, onConfirmed);
  }

  /**
   * Resolves to whether this member is the leader. A member that may have been paused first confirms that with a
   * quorum.
   */
  async confirm(): Promise<boolean> {
    const member = this.#member;
    if (this.hasTickedInTime) return member.isLeader;
    // Raft may know of a new leader before `changed()` has been called.
    if (member.node.leader !== member.memberId) return false;
    const requestedMs = member.clock.now();
    try {
      await member.linearizableRead();
    } catch (error) {
      member.logger.warn("Failed to check current member's leadership", { error: reasonOf(error) });
      return false;
    }
    this.#ticksMs = [requestedMs];
    return member.isLeader;
  }

  /**
   * Returns the error for a request that started at `startMs` and was not committed in time (etcd parseProposeCtxErr).
   */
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
   * Logs a warning if this leader's heartbeat is late, which risks an election (etcd server/etcdserver/raft.go,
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
      "next-step":
        "the field `cause` has the measured cause, which need not be the disk. `etcdctl doctor` has remedies",
    });
    slowness.warn(
      "leader failed to send out heartbeat on time; took too long, leader is overloaded likely from slow disk",
      { tookMs: exceededMs + heartbeatIntervalMs, needsPeers: false, fields },
    );
  }
}
