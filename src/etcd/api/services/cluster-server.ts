/**
 * Implements `ClusterServer` on a member: applies the checks of --strict-reconfig-check, then proposes membership
 * changes through Raft.
 */

import { idHex } from "../../../base/bytes.ts";
import { EtcdError, type EtcdErrorName, etcdError } from "../../../base/errors/etcd-error.ts";
import { reasonOf } from "../../../base/errors/failure-reason.ts";
import { sleep } from "../../../base/io/clock.ts";
import type { LogFields } from "../../../base/io/logger.ts";
import type { ResponseHeader } from "../../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import { requestTimeoutMs } from "../../member/config/member-config.ts";
import type { Member } from "../../member/member.ts";
import { PeerResponseError } from "../../member/peer/peer-error.ts";
import type { PeerRequests } from "../../member/peer-transport.ts";
import type { SuccessorHost } from "../../member/raft/leadership-transfer.ts";
import { successorOf, transferTo } from "../../member/raft/leadership-transfer.ts";
import type { RequestCall } from "../../member/raft/pending-requests.ts";
import { NONE } from "../../raft/types.ts";
import {
  addChange,
  type MemberChange,
  promoteChange,
  removeChange,
  updateChange,
} from "../../state/membership/conf-change-context.ts";
import type { Member as ClusterMember } from "../../state/membership/member.ts";
import {
  type Connectivity,
  isReadyToPromote,
  LEARNER_READY_RATIO,
  refuseAdd,
  refusePromotion,
  refuseRemove,
} from "../../state/membership/reconfig-check.ts";
import type { ClusterServer } from "../grpc/cluster.ts";
import { loggedRead } from "./logged-read.ts";

const POLL_MS = 10;

type ClusterHost = SuccessorHost &
  Pick<
    Member,
    | "clock"
    | "config"
    | "features"
    | "isLeader"
    | "isRemoved"
    | "isStopping"
    | "leader"
    | "linearizableRead"
    | "logger"
    | "metrics"
    | "proposer"
    | "reads"
    | "transferLeader"
  >;

export class MemberClusterServer implements ClusterServer {
  readonly #member: ClusterHost;
  readonly #peerRequests: PeerRequests;

  constructor(member: ClusterHost, peerRequests: PeerRequests) {
    this.#member = member;
    this.#peerRequests = peerRequests;
  }

  clusterHeader(): ResponseHeader {
    return this.#member.state.headerOf(0);
  }

  unixSeconds(): number {
    return Math.floor(this.#member.clock.wallNow() / 1000);
  }

  members(): readonly ClusterMember[] {
    return this.#member.state.cluster.members();
  }

  linearizableRead(): Promise<void> {
    return this.#member.linearizableRead();
  }

  async addMember(added: ClusterMember, call?: RequestCall): Promise<readonly ClusterMember[]> {
    await this.#lastChangeApplied();
    const { config, state, clock } = this.#member;
    if (config.strictReconfigCheck) {
      const refusal = refuseAdd(added.isLearner, state.cluster.votingMembers(), this.#links, clock.now());
      if (refusal !== undefined) throw this.#refused("add", refusal, { "requested-member-add": added.peerURLs });
    }
    return this.#change(addChange(added), call);
  }

  async removeMember(id: bigint, call?: RequestCall): Promise<readonly ClusterMember[]> {
    await this.#checkRemoval(id);
    await this.#takeLeadershipFrom(id);
    // Check again: another member may have been removed, or have failed, during the leader transfer.
    await this.#checkRemoval(id);
    try {
      return await this.#change(removeChange(id), call);
    } catch (error) {
      // When this member removes itself, the new leader may disconnect it before it learns that the change is
      // committed. The removal has then succeeded despite the error.
      if (id !== this.#member.memberId || !this.#member.isRemoved) throw error;
      return this.members().filter((member) => member.id !== id);
    }
  }

  async #checkRemoval(id: bigint): Promise<void> {
    await this.#lastChangeApplied();
    const { config, state, clock } = this.#member;
    if (!config.strictReconfigCheck) return;
    const { cluster } = state;
    const refusal = refuseRemove(id, cluster.member(id), cluster.votingMembers(), this.#links, clock.now());
    if (refusal !== undefined) throw this.#refused("remove", refusal, { "requested-member-remove-id": idHex(id) });
  }

  /**
   * Transfers leadership away from a member before it is removed.
   * DIVERGES: etcd removes a leader directly. Proposals that were forwarded to it are then lost, the cluster has no
   * leader for an election timeout, and the remaining member of a two-member cluster may never learn of the removal.
   */
  async #takeLeadershipFrom(id: bigint): Promise<void> {
    const member = this.#member;
    const hasLeader = (): boolean => member.leader !== NONE;
    await this.#until(hasLeader);
    if (member.leader !== id) return;
    await this.#replaceLeader(id);
    await this.#until(hasLeader);
    if (member.leader !== id || member.state.cluster.votingMembers().length !== 2) return;
    if (!member.config.strictReconfigCheck) return;
    member.logger.warn("rejecting member remove request; the only other voter has not taken over the leadership", {
      "local-member-id": idHex(member.memberId),
      "requested-member-remove-id": idHex(id),
    });
    throw etcdError("Unhealthy");
  }

  async #replaceLeader(leader: bigint): Promise<void> {
    const member = this.#member;
    const { clock, config, memberId } = member;
    // A transfer blocks writes until the successor has caught up. A follower does not know the other followers'
    // progress, so it prefers itself if it is up to date.
    const takesOver = leader !== memberId && (await this.#isUpToDate());
    const other = takesOver ? NONE : successorOf(member, new Set([leader]));
    const successors = [other, memberId].filter((id) => id !== NONE && id !== leader);
    if (successors.length === 0) return;
    for (const successor of successors) {
      // Raft aborts a leader transfer after one election timeout.
      const endMs = clock.now() + config.electionTicks * config.heartbeatIntervalMs;
      if (member.leader === leader) await transferTo(member, successor, endMs);
    }
    // Give the old leader time to forward the proposals that queued up during the transfer. The new leader ignores
    // messages from a removed member.
    await sleep(clock, 3 * config.heartbeatIntervalMs);
  }

  /**
   * Resolves to true if this member completes a linearizable read, and its WAL has the entries that the read saw,
   * within three heartbeat intervals.
   */
  #isUpToDate(): Promise<boolean> {
    const timeoutMs = 3 * this.#member.config.heartbeatIntervalMs;
    return new Promise((resolve) => loggedRead(this.#member, timeoutMs, (error) => resolve(error === undefined)));
  }

  async updateMember(id: bigint, peerURLs: readonly string[], call?: RequestCall): Promise<readonly ClusterMember[]> {
    await this.#lastChangeApplied();
    return this.#change(updateChange(id, peerURLs), call);
  }

  async promoteMember(id: bigint, call: ServerCall | undefined): Promise<readonly ClusterMember[]> {
    const member = this.#member;
    const { clock, config } = member;
    const endMs = Math.min(call?.deadlineMs ?? Number.POSITIVE_INFINITY, clock.now() + requestTimeoutMs(config));
    while (!member.isStopping) {
      await this.#lastChangeApplied();
      if (member.isLeader) return this.#promoteHere(id, call);
      const leader = member.state.cluster.member(member.leader);
      if (leader !== undefined) {
        try {
          return await this.#peerRequests.promoteMember(
            leader.peerURLs,
            id,
            call?.metadata("token") ?? call?.metadata("authorization"),
          );
        } catch (error) {
          // The leader reports its other errors with HTTP status 500. Any other status comes from a proxy in between.
          if (error instanceof EtcdError || (error instanceof PeerResponseError && error.status === 500)) throw error;
          // The leader was unreachable. Retry, possibly with a new leader.
        }
      }
      if (clock.now() > endMs) throw etcdError(leader === undefined ? "NoLeader" : "Timeout");
      await sleep(clock, config.heartbeatIntervalMs);
    }
    throw etcdError("Stopped");
  }

  /** Promotes a learner on the leader, and counts the success or failure in the metrics. */
  async #promoteHere(id: bigint, call: RequestCall | undefined): Promise<readonly ClusterMember[]> {
    const { metrics } = this.#member;
    try {
      const members = await this.#promote(id, call);
      metrics.learnerPromotions++;
      return members;
    } catch (error) {
      const reason = reasonOf(error);
      const failures = metrics.learnerPromotionFailures;
      failures.set(reason, (failures.get(reason) ?? 0) + 1);
      throw error;
    }
  }

  async #promote(id: bigint, call: RequestCall | undefined): Promise<readonly ClusterMember[]> {
    const { state, node, memberId, config, logger } = this.#member;
    if (state.cluster.member(id) === undefined) throw etcdError("MemberNotFound");
    let match: number | undefined;
    let leaderMatch = 0;
    node.withProgress((progress) => {
      if (progress.id === memberId) leaderMatch = progress.match;
      if (progress.id === id) match = progress.match;
    });
    // A member that is already a voter passes this check. It is rejected when the change is applied.
    const unready = refusePromotion(match, leaderMatch);
    if (unready === "LearnerNotReady")
      logger.error("rejecting promote learner: learner is not ready", {
        "learner-ready-percent": match! / leaderMatch,
        "ready-percent-threshold": LEARNER_READY_RATIO,
      });
    if (unready !== undefined) throw etcdError(unready);
    if (config.strictReconfigCheck && !isReadyToPromote(state.cluster.votingMembers()))
      throw this.#refused("promote", "MemberNotEnoughStarted", { "requested-member-promote-id": idHex(id) });
    return this.#change(promoteChange(id), call);
  }

  get #links(): Connectivity {
    const { memberId, peers } = this.#member;
    return {
      localId: memberId,
      activeSinceMs: (id) => peers.activeSinceMs(id),
      isStalled: (id) => this.#member.features.health.isStalled(id),
    };
  }

  /** Logs a rejection by --strict-reconfig-check with etcd's message, and returns the error for the client. */
  #refused(request: "add" | "remove" | "promote", refusal: EtcdErrorName, fields: LogFields): EtcdError {
    const { logger, memberId } = this.#member;
    const error = etcdError(refusal);
    const peers = request === "add" ? "majority" : "all";
    const reason =
      refusal === "Unhealthy"
        ? `local member has not been connected to ${peers} peers, reconfigure breaks active quorum`
        : "not enough healthy members";
    const local = { "local-member-id": idHex(memberId) };
    logger.warn(`rejecting member ${request} request; ${reason}`, { ...local, ...fields, error: error.message });
    return error;
  }

  /**
   * Waits until the previous membership change is applied. A leader with a slow disk may not have applied a change that
   * a follower has already acknowledged to its client.
   * DIVERGES: etcd does not wait. It checks the next change against the old member list, Raft drops that change, and
   * the client times out.
   */
  #lastChangeApplied(): Promise<void> {
    const { node } = this.#member;
    return this.#until(() => node.confChangeObstacle !== "unapplied change");
  }

  /** Polls until the condition holds or the member stops. Rejects with Timeout after the request timeout. */
  async #until(condition: () => boolean): Promise<void> {
    const { clock, config } = this.#member;
    const endMs = clock.now() + requestTimeoutMs(config);
    while (!condition() && !this.#member.isStopping) {
      if (clock.now() > endMs) throw etcdError("Timeout");
      await sleep(clock, POLL_MS);
    }
  }

  async #change(change: MemberChange, call: RequestCall | undefined): Promise<readonly ClusterMember[]> {
    await this.#member.proposer.changeMembership(change, call);
    return this.members();
  }
}
