/**
 * Implements `LeaseServer` on a member. Grants and revocations go through Raft. Renewals and TTL queries are served by
 * the leader, to which followers forward them.
 */

import { EtcdError, etcdError, textError, throwRefusal } from "../../../base/errors/etcd-error.ts";
import { GrpcCode } from "../../../base/errors/grpc-code.ts";
import {
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  type LeaseTimeToLiveRequest,
  type ResponseHeader,
} from "../../../base/proto/generated/rpc.ts";
import type { ServerCall } from "../../../wire/grpc/server-call.ts";
import type { AlarmHost } from "../../member/apply/no-space-alarm.ts";
import { fits, noSpaceRefusal } from "../../member/apply/no-space-alarm.ts";
import { committedApplied } from "../../member/apply/when-applied.ts";
import type { Member } from "../../member/member.ts";
import type { MemberHost } from "../../member/member-host.ts";
import { NOT_RENEWED } from "../../member/peer/format/lease-batch.ts";
import type { PeerRequests } from "../../member/peer-transport.ts";
import type { RequestCall } from "../../member/raft/pending-requests.ts";
import { EntryType } from "../../raft/types.ts";
import { LEASE_COST_BYTES } from "../../state/apply/quota-cost.ts";
import { RaftRequestReader, RequestField } from "../../state/apply/raft-request.ts";
import type { AuthInfo } from "../../state/auth/auth-info.ts";
import { type AttachedKeys, refuseLeaseRenew } from "../../state/auth/request-permission.ts";
import type { RevocationOutcome } from "../../state/lease/lease.ts";
import { CheckpointClearing } from "../../state/lease/lease-checkpoints.ts";
import type { LeaseTime } from "../../state/lease/lease-time.ts";
import type { LeaseServer, RenewSettle } from "../grpc/lease-server.ts";
import { ForwardedRenewals } from "./forwarded-renewals.ts";
import { ForwardedTimes } from "./forwarded-times.ts";
import { requestFromLeader } from "./leader-request.ts";
import type { LeaseReadHost } from "./lease-reads.ts";
import { LeaseReads } from "./lease-reads.ts";

/** The soft limit on pending renewals. Each takes a few kilobytes, and keeps polling while there is no leader. */
const WAITING_RENEWALS_MAX = 4096;
/**
 * How often a renewal of an expired lease checks whether its client is still connected. While the CORRUPT alarm is
 * raised, no lease is revoked, possibly for hours.
 */
const REVOCATION_WAIT_MS = 1000;

/** The parts of a call that a grant or revocation needs: its tracing span and its cancellation state. */
export type LeaseCall = Pick<ServerCall, "span"> & RequestCall;

/**
 * The queues of requests forwarded to one leader. Each leader gets its own, so that requests that hang on the previous
 * leader do not block them.
 */
interface Forwarded {
  readonly renewals: ForwardedRenewals;
  readonly times: ForwardedTimes;
}

type LeaseHost = AlarmHost & LeaseReadHost & Pick<Member, "leadership" | "outOfSpace" | "raft">;

export class MemberLeaseServer implements LeaseServer {
  readonly #member: LeaseHost;
  readonly #peerRequests: PeerRequests;
  readonly #attachedKeys: AttachedKeys;
  readonly #reads: LeaseReads;
  readonly #revocations: CommittedRevocations;
  /** The queues for the leader to which a request was most recently forwarded. */
  #forwarded: Forwarded | undefined;
  #waitingRenewals = 0;

  constructor(member: LeaseHost, peerRequests: PeerRequests) {
    this.#member = member;
    this.#peerRequests = peerRequests;
    this.#attachedKeys = (lease) => member.state.lessor.lookup(lease)?.keys;
    this.#reads = new LeaseReads(member, this.#attachedKeys, (peerUrls) => this.#forwardedTo(peerUrls).times);
    this.#revocations = new CommittedRevocations(member);
  }

  header(): ResponseHeader {
    const { state } = this.#member;
    return state.headerOf(state.store.revision);
  }

  async leaseGrant(
    request: LeaseGrantRequest,
    identity: AuthInfo | undefined,
    call: LeaseCall,
  ): Promise<LeaseGrantResponse> {
    const { proposer, raft } = this.#member;
    let { id } = request;
    while (id === 0n) id = raft.ids.id(raft.ids.next()) & 0x7fffffffffffffffn;
    if (!fits(this.#member, LEASE_COST_BYTES)) throw await noSpaceRefusal(this.#member);
    const { ttl } = request;
    const span = call.span?.child("lease_grant", ["id", id, "ttl", ttl]);
    try {
      const grant = LeaseGrantRequest.encode({ id, ttl });
      const { response } = await proposer.request(RequestField.LeaseGrant, grant, {
        identity,
        span,
        call,
      });
      return LeaseGrantResponse.decode(response);
    } finally {
      span?.end();
    }
  }

  async leaseRevoke(
    request: LeaseRevokeRequest,
    identity: AuthInfo | undefined,
    call: LeaseCall,
  ): Promise<LeaseRevokeResponse> {
    const span = call.span?.child("lease_revoke", ["id", request.id]);
    try {
      const { response } = await this.#member.proposer.request(
        RequestField.LeaseRevoke,
        LeaseRevokeRequest.encode(request),
        { identity, span, call },
      );
      return LeaseRevokeResponse.decode(response);
    } finally {
      span?.end();
    }
  }

  leaseRenew(id: bigint, identity: AuthInfo | undefined, call: ServerCall, settle: RenewSettle): void {
    const span = call.span?.child("lease_renew", ["id", id]);
    const end: RenewSettle =
      span === undefined
        ? settle
        : (ttlSeconds, error) => {
            span.end();
            settle(ttlSeconds, error);
          };
    if (this.#renewAtOnce(id, identity, end)) return;
    this.renew(id, identity, call).then(
      (ttlSeconds) => end(ttlSeconds, undefined),
      (error: unknown) => end(0, error instanceof EtcdError ? error : textError(GrpcCode.Unknown, String(error))),
    );
  }

  /**
   * The fast path of a renewal, which needs no promise: this member is the leader, its Raft ticks are on time (so it
   * was not paused and replaced), and it knows the lease. Returns false if the renewal needs the slow path.
   */
  #renewAtOnce(id: bigint, identity: AuthInfo | undefined, settle: RenewSettle): boolean {
    const member = this.#member;
    const { lessor, auth } = member.state;
    if (!member.isLeader || !member.leadership.hasTickedInTime || !lessor.has(id)) return false;
    if (this.#waitsForApply(id)) return false;
    const refusal = refuseLeaseRenew(auth.access, identity, this.#attachedKeys, id);
    if (refusal !== undefined) {
      settle(0, etcdError(refusal));
      return true;
    }
    const renewed = lessor.renew(id, member.leaseClock.at(member.clock.now()));
    if (renewed.kind !== "renewed") return false;
    settle(renewed.ttlSeconds, undefined);
    return true;
  }

  /**
   * Returns true if committed entries must be applied before the lease is renewed.
   * DIVERGES: with FastLeaseKeepAlive, etcd renews any lease that it has, even one whose revocation is committed.
   */
  #waitsForApply(id: bigint): boolean {
    return !this.#member.config.features.FastLeaseKeepAlive || this.#revocations.has(id);
  }

  /** Renews a lease locally on the leader, or else forwards the renewal to the leader. Rejects with EtcdError. */
  renew(id: bigint, identity: AuthInfo | undefined, call?: ServerCall): Promise<number> {
    this.#waitingRenewals++;
    return this.#renew(id, () => this.#checkRenew(id, identity), call).finally(() => this.#waitingRenewals--);
  }

  hasRenewalCapacity(): boolean {
    return this.#waitingRenewals < WAITING_RENEWALS_MAX;
  }

  /** Renews a lease for a peer, which has already checked its caller's permissions. */
  renewForPeer(id: bigint): Promise<number> {
    return this.#renew(id, () => undefined);
  }

  /** Renews several leases for a peer, without permission checks. Implements `PeerServer.renewLeases`. */
  async renewBatch(ids: readonly bigint[]): Promise<number[]> {
    // Even a follower responds to an empty batch. Peers use that to tell etcd-ts from Go etcd
    // (`implementation-probe.ts`).
    if (ids.length === 0) return [];
    const member = this.#member;
    if (!member.config.features.FastLeaseKeepAlive) await committedApplied(member);
    const leads = member.isLeader && (await member.leadership.confirm());
    const { lessor } = member.state;
    if (!leads || !lessor.isPrimary) throw etcdError("NotPrimaryLessor");
    return ids.map((id) => {
      if (this.#revocations.has(id)) return NOT_RENEWED;
      const renewed = lessor.renew(id, member.leaseClock.at(member.clock.now()));
      return renewed.kind === "renewed" ? renewed.ttlSeconds : NOT_RENEWED;
    });
  }

  #renew(id: bigint, check: () => void, call?: ServerCall): Promise<number> {
    return requestFromLeader(this.#member, {
      local: async () =>
        (await this.#member.leadership.confirm()) ? await this.#renewHere(id, check, call) : undefined,
      check,
      forward: (peerUrls, isWanted) => this.#forwardedTo(peerUrls).renewals.renew(id, isWanted),
    });
  }

  #forwardedTo(peerUrls: readonly string[]): Forwarded {
    if (this.#forwarded?.renewals.peerUrls.join() === peerUrls.join()) return this.#forwarded;
    const { clock } = this.#member;
    this.#forwarded = {
      renewals: new ForwardedRenewals(peerUrls, this.#peerRequests, clock),
      times: new ForwardedTimes(peerUrls, this.#peerRequests, clock),
    };
    return this.#forwarded;
  }

  #checkRenew(id: bigint, identity: AuthInfo | undefined): void {
    throwRefusal(refuseLeaseRenew(this.#member.state.auth.access, identity, this.#attachedKeys, id));
  }

  /**
   * Renews a lease on the leader. Resolves to undefined if the lessor is no longer the primary, or if the lease has
   * expired but is not revoked yet. While `call` is open, it waits for that revocation indefinitely.
   */
  async #renewHere(id: bigint, check: () => void, call: ServerCall | undefined): Promise<number | undefined> {
    const member = this.#member;
    const { lessor } = member.state;
    if (!lessor.has(id) || this.#waitsForApply(id)) await committedApplied(member);
    // DIVERGES: confirm that the lease is missing with a linearizable read, which etcd does not. A partitioned leader
    // does not know the leases that its successor has granted.
    if (!lessor.has(id)) await member.linearizableRead();
    check();
    for (;;) {
      const renewed = lessor.renew(id, member.leaseClock.at(member.clock.now()));
      switch (renewed.kind) {
        case "renewed":
          return renewed.ttlSeconds;
        case "notFound":
          throw etcdError("LeaseNotFound");
        case "notPrimary":
          return undefined;
        case "expired": {
          const outcome = await this.#revocation(id);
          if (outcome === "revoked") throw etcdError("LeaseNotFound");
          if (outcome === "demoted" || call === undefined || call.finished) return undefined;
          break;
        }
        case "checkpointed":
          await this.#clear(new CheckpointClearing(lessor.lookup(id)!));
      }
    }
  }

  /** Waits for the lease's revocation. Resolves to undefined after {@link REVOCATION_WAIT_MS}. */
  #revocation(id: bigint): Promise<RevocationOutcome | undefined> {
    const { clock, state } = this.#member;
    return new Promise((resolve) => {
      const settled = (outcome?: RevocationOutcome): void => {
        forget();
        timer.cancel();
        resolve(outcome);
      };
      const forget = state.lessor.awaitRevocation(id, { settled });
      const timer = clock.setTimer(REVOCATION_WAIT_MS, () => settled());
    });
  }

  /** Clears the lease's checkpointed remaining TTL on all members, which must happen before the lease is renewed. */
  async #clear(clearing: CheckpointClearing): Promise<void> {
    const { proposer, state } = this.#member;
    const request = LeaseCheckpointRequest.encode({ checkpoints: [clearing.checkpoint] });
    await proposer.request(RequestField.LeaseCheckpoint, request, { identity: state.auth.rootInfo() });
    clearing.applied();
  }

  leaseTimeToLive(
    request: LeaseTimeToLiveRequest,
    identity: AuthInfo | undefined,
    call?: ServerCall,
  ): Promise<LeaseTime> {
    return this.#reads.checkedTimeToLive(request, identity, call);
  }

  /**
   * Returns a lease's TTL for a peer, which has already checked its caller's permissions. Rejects with LeaseNotFound.
   */
  timeToLive(request: LeaseTimeToLiveRequest): Promise<LeaseTime> {
    return this.#reads.timeToLive(request);
  }

  leaseLeases(identity: AuthInfo | undefined, call?: ServerCall): Promise<Uint8Array> {
    return this.#reads.list(identity, call);
  }

  now(): number {
    return this.#member.clock.now();
  }

  nextTurn(callback: () => void): void {
    this.#member.clock.nextTurn(callback);
  }
}

type RevocationHost = Pick<MemberHost, "appliedIndex" | "node">;

/**
 * Finds lease revocations that are committed but not yet applied on this member. Followers can commit, apply and
 * acknowledge an entry that the leader is still writing to its own disk. Each entry is decoded at most once, and only
 * if `has()` is called before it is applied. A revocation that will be rejected counts too.
 */
export class CommittedRevocations {
  readonly #member: RevocationHost;
  readonly #reader = new RaftRequestReader();
  /** Maps a lease ID to the Raft index of its latest revocation. */
  readonly #indexes = new Map<bigint, number>();
  #lastReadIndex = 0;

  constructor(member: RevocationHost) {
    this.#member = member;
  }

  has(id: bigint): boolean {
    const { node, appliedIndex } = this.#member;
    const { commit } = node.basicStatus().hardState;
    if (commit <= appliedIndex) return false;
    if (commit > this.#lastReadIndex) this.#readUpTo(commit);
    return (this.#indexes.get(id) ?? 0) > appliedIndex;
  }

  #readUpTo(commit: number): void {
    const { node, appliedIndex } = this.#member;
    for (const [id, index] of this.#indexes) if (index <= appliedIndex) this.#indexes.delete(id);
    for (const { index, type, data } of node.entriesAfter(Math.max(appliedIndex, this.#lastReadIndex))) {
      if (index > commit) break;
      if (type !== EntryType.EntryNormal) continue;
      this.#reader.read(data);
      const { field, start, end } = this.#reader;
      if (field === RequestField.LeaseRevoke) this.#indexes.set(LeaseRevokeRequest.decode(data, start, end).id, index);
    }
    this.#lastReadIndex = commit;
  }
}
