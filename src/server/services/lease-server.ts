/** The Lease service's view of a member: grants and revocations through raft, renewals and times on the leader or by asking it. */
import type { LeaseServer, RenewSettle } from "../../api/grpc/lease-server.ts";
import { concatBytes, EMPTY_BYTES } from "../../base/bytes.ts";
import { EtcdError, etcdError, textError, throwRefusal } from "../../base/etcd-error.ts";
import { GrpcCode } from "../../base/grpc-code.ts";
import { NOT_RENEWED } from "../../codec/lease-batch.ts";
import { LEASE_COST_BYTES } from "../../core/apply/quota-cost.ts";
import { RequestField } from "../../core/apply/raft-request.ts";
import type { AuthInfo } from "../../core/auth/auth-info.ts";
import { type AttachedKeys, refuseLeaseRead, refuseLeaseRenew } from "../../core/auth/request-permission.ts";
import { CheckpointClearing } from "../../core/lease/lease-checkpoints.ts";
import { decodeLeaseKeys, encodeLeaseKeys, type LeaseTime } from "../../core/lease/lease-time.ts";
import { inTurns, yieldTurn } from "../../io/clock.ts";
import type { ServerCall } from "../../net/transport/grpc/server-call.ts";
import {
  LeaseCheckpointRequest,
  LeaseGrantRequest,
  LeaseGrantResponse,
  LeaseLeasesResponse,
  LeaseRevokeRequest,
  LeaseRevokeResponse,
  type LeaseTimeToLiveRequest,
  type ResponseHeader,
} from "../../proto/generated/rpc.ts";
import { fitsOrRaisesAlarm } from "../apply/no-space-alarm.ts";
import { whenApplied } from "../apply/when-applied.ts";
import type { Member } from "../member.ts";
import type { PeerRequests } from "../peer-transport.ts";
import type { AskingCall } from "../raft/pending-requests.ts";
import { ForwardedRenewals } from "./forwarded-renewals.ts";
import { ForwardedTimes } from "./forwarded-times.ts";
import { answerOfLeader } from "./leader-answer.ts";

const APPLY_WAIT_MS = 1000;
/** Each takes some kilobytes, and looks for a leader again and again while there is none. */
const WAITING_RENEWALS_MAX = 4096;
/** Of a list: a few milliseconds. */
const LEASES_PER_SLICE = 5000;
/** Permission checks in one turn, for each key that a write handles in one: a check costs a tenth as much. */
const CHECKS_PER_KEY = 10;

/** A call, or what stands for one: which trace it belongs to, and whether anybody still waits. */
export type LeaseCall = Pick<ServerCall, "span"> & AskingCall;

/** What waits to be asked of one leader. Requests that hang at its predecessor hold up none of it. */
interface Forwarded {
  readonly renewals: ForwardedRenewals;
  readonly times: ForwardedTimes;
}

export class MemberLeaseServer implements LeaseServer {
  readonly #member: Member;
  readonly #peerRequests: PeerRequests;
  readonly #attachedKeys: AttachedKeys;
  /** To the leader that was asked last. */
  #forwarded: Forwarded | undefined;
  #waitingRenewals: number;

  constructor(member: Member, peerRequests: PeerRequests) {
    this.#member = member;
    this.#peerRequests = peerRequests;
    this.#attachedKeys = (lease) => member.state.lessor.lookup(lease)?.keys;
    this.#forwarded = undefined;
    this.#waitingRenewals = 0;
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
    if (!fitsOrRaisesAlarm(this.#member, LEASE_COST_BYTES)) throw etcdError("NoSpace");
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
    this.renew(id, identity).then(
      (ttlSeconds) => end(ttlSeconds, undefined),
      (error: unknown) => end(0, error instanceof EtcdError ? error : textError(GrpcCode.Unknown, String(error))),
    );
  }

  /** The common case, which needs no promise: the leader, ticking, knows the lease and renews it. False when it is another one. */
  #renewAtOnce(id: bigint, identity: AuthInfo | undefined, settle: RenewSettle): boolean {
    const member = this.#member;
    const { lessor, auth } = member.state;
    if (!member.isLeader || !member.leadership.hasTickedInTime || !lessor.has(id)) return false;
    if (!member.config.features.FastLeaseKeepAlive) return false;
    const refusal = refuseLeaseRenew(auth, identity, this.#attachedKeys, id);
    if (refusal !== undefined) {
      settle(0, etcdError(refusal));
      return true;
    }
    const renewed = lessor.renew(id, member.clock.now());
    if (renewed.kind !== "renewed") return false;
    settle(renewed.ttlSeconds, undefined);
    return true;
  }

  /** Renews here when this member leads, else asks the leader. Rejects with EtcdError. */
  renew(id: bigint, identity: AuthInfo | undefined): Promise<number> {
    this.#waitingRenewals++;
    return this.#renew(id, () => this.#checkRenew(id, identity)).finally(() => this.#waitingRenewals--);
  }

  hasRoomForRenewals(): boolean {
    return this.#waitingRenewals < WAITING_RENEWALS_MAX;
  }

  /** For another member, which has checked its caller. */
  renewForPeer(id: bigint): Promise<number> {
    return this.#renew(id, () => undefined);
  }

  /** Likewise, as `PeerServer.renewLeases`. */
  async renewBatch(ids: readonly bigint[]): Promise<number[]> {
    const member = this.#member;
    if (!member.config.features.FastLeaseKeepAlive) await this.#waitApplied();
    const leads = member.isLeader && (await member.leadership.confirm());
    const { lessor } = member.state;
    if (!leads || !lessor.isPrimary) throw etcdError("NotPrimaryLessor");
    return ids.map((id) => {
      const renewed = lessor.renew(id, member.clock.now());
      return renewed.kind === "renewed" ? renewed.ttlSeconds : NOT_RENEWED;
    });
  }

  #renew(id: bigint, check: () => void): Promise<number> {
    return answerOfLeader(this.#member, {
      here: async () => ((await this.#member.leadership.confirm()) ? await this.#renewHere(id, check) : undefined),
      check,
      ask: (peerUrls, isWanted) => this.#forwardedTo(peerUrls).renewals.renew(id, isWanted),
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
    throwRefusal(refuseLeaseRenew(this.#member.state.auth, identity, this.#attachedKeys, id));
  }

  /** Undefined: no longer the primary. */
  async #renewHere(id: bigint, check: () => void): Promise<number | undefined> {
    const member = this.#member;
    const { lessor } = member.state;
    if (!lessor.has(id) || !member.config.features.FastLeaseKeepAlive) await this.#waitApplied();
    check();
    for (;;) {
      const renewed = lessor.renew(id, member.clock.now());
      switch (renewed.kind) {
        case "renewed":
          return renewed.ttlSeconds;
        case "notFound":
          throw etcdError("LeaseNotFound");
        case "notPrimary":
          return undefined;
        case "expired": {
          const outcome = await new Promise<string>((resolve) => lessor.awaitRevocation(id, { settled: resolve }));
          if (outcome === "revoked") throw etcdError("LeaseNotFound");
          return undefined;
        }
        case "checkpointed":
          await this.#clear(new CheckpointClearing(lessor.lookup(id)!));
      }
    }
  }

  /** Before a lease is prolonged for good, the followers must forget its remaining time. */
  async #clear(clearing: CheckpointClearing): Promise<void> {
    const { proposer, state } = this.#member;
    const request = LeaseCheckpointRequest.encode({ checkpoints: [clearing.checkpoint] });
    await proposer.request(RequestField.LeaseCheckpoint, request, { identity: state.auth.rootInfo() });
    clearing.applied();
  }

  /**
   * Until everything committed now is applied; rejects with TimeoutWaitAppliedIndex. Raft itself is asked what that is: the others' disks may have
   * committed, and they applied, what this one still writes.
   */
  #waitApplied(): Promise<void> {
    const member = this.#member;
    const target = member.node.basicStatus().hardState.commit;
    if (member.appliedIndex >= target) return Promise.resolve();
    return new Promise((resolve, reject) => {
      const forget = whenApplied(member, target, () => {
        timer.cancel();
        resolve();
      });
      const timer = member.clock.setTimer(APPLY_WAIT_MS, () => {
        forget();
        reject(etcdError("TimeoutWaitAppliedIndex"));
      });
    });
  }

  async leaseTimeToLive(
    request: LeaseTimeToLiveRequest,
    identity: AuthInfo | undefined,
    call?: AskingCall,
  ): Promise<LeaseTime> {
    const { auth } = this.#member.state;
    const { revision } = auth;
    if (request.keys) await this.#checkRead([request.id], identity);
    const response = await this.timeToLive(request, call);
    if (request.keys && auth.enabled) {
      this.#refuseChanged(revision);
      // DIVERGES: etcd's answer may name keys that were attached after it had checked, or that this member has yet to hear of (ADR 0020).
      await this.#checkRead([request.id], identity, () => decodeLeaseKeys(response.keys));
      this.#refuseChanged(revision);
    }
    return response;
  }

  /** Rejects with LeaseNotFound. Permissions were checked. */
  timeToLive(request: LeaseTimeToLiveRequest, call?: AskingCall): Promise<LeaseTime> {
    return answerOfLeader(this.#member, {
      here: () => this.#timeToLiveHere(request),
      check: () => undefined,
      call,
      ask: (peerUrls, isWanted) => this.#forwardedTo(peerUrls).times.ask(request, isWanted),
    });
  }

  /** Undefined: no longer the primary. */
  async #timeToLiveHere(request: LeaseTimeToLiveRequest): Promise<LeaseTime | undefined> {
    const member = this.#member;
    await this.#waitApplied();
    const lease = member.state.lessor.lookup(request.id);
    if (lease === undefined) throw etcdError("LeaseNotFound");
    if (!member.state.lessor.isPrimary) return undefined;
    return {
      id: request.id,
      ttl: lease.remainingSeconds(member.clock.now()),
      grantedTTL: lease.ttlSeconds,
      keys:
        request.keys && lease.keys !== undefined
          ? await inTurns(member.clock, encodeLeaseKeys(member.state.lessor.visibleKeys(lease)))
          : EMPTY_BYTES,
    };
  }

  now(): number {
    return this.#member.clock.now();
  }

  nextTurn(callback: () => void): void {
    this.#member.clock.nextTurn(callback);
  }

  async leaseLeases(identity: AuthInfo | undefined): Promise<Uint8Array> {
    const { clock, state } = this.#member;
    const { revision } = state.auth;
    const all = await inTurns(clock, state.lessor.list(LEASES_PER_SLICE));
    const slices: Uint8Array[] = [];
    for (let at = 0; at === 0 || at < all.length; at += LEASES_PER_SLICE) {
      if (at > 0) await yieldTurn(clock);
      const leases = all.slice(at, at + LEASES_PER_SLICE).map(({ id }) => ({ id }));
      await this.#checkRead(
        leases.map(({ id }) => id),
        identity,
      );
      slices.push(LeaseLeasesResponse.encode({ leases }));
    }
    this.#refuseChanged(revision);
    return concatBytes(slices);
  }

  async #checkRead(
    leases: readonly bigint[],
    identity: AuthInfo | undefined,
    attached: (lease: bigint) => Iterable<string> | undefined = this.#attachedKeys,
  ): Promise<void> {
    const { clock, config, state } = this.#member;
    const check = refuseLeaseRead(state.auth, identity, attached, leases, config.keysPerStep * CHECKS_PER_KEY);
    throwRefusal(await inTurns(clock, check));
  }

  #refuseChanged(authRevision: number): void {
    const { auth } = this.#member.state;
    if (auth.enabled && authRevision !== auth.revision) throw etcdError("AuthOldRevision");
  }
}
